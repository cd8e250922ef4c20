import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ADVICE } from '../../src/advice.ts';
import { runMain } from '../support/run-main.ts';

// openssl and the daemon's program start slowly on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

let directory = '';
let socket = '';
let server: Server;
/** What the daemon refuses with; null: it answers with something that is no raftwalld's. */
let problem: string | null = null;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'raftwall-errors-'));
  socket = join(directory, 's');
  server = createServer((_request, response) => {
    const body = { status: 418, code: problem, detail: `it is ${problem}` };
    response.writeHead(problem === null ? 200 : 418);
    response.end(problem === null ? 'hello' : JSON.stringify(body));
  });
  server.listen(socket);
  await once(server, 'listening');
});

afterAll(async () => {
  server.close();
  await rm(directory, { recursive: true });
});

const raftwall = (...argv: string[]): ReturnType<typeof runMain> => runMain(socket, argv);

/** What and why on the first line, what next on the last. */
async function expectAdvice(code: number, what: string, next: string, argv: string[]) {
  const ended = await raftwall(...argv);
  expect(ended).toMatchObject({ code });
  const lines = ended.err.trimEnd().split('\n');
  expect(lines.length, ended.err).toBeGreaterThanOrEqual(2);
  expect(lines[0]).toMatch(/^(raftwall|error): ./);
  expect(ended.err).toContain(what);
  expect(lines.at(-1)).toMatch(/^[A-Z].*\.$/);
  expect(lines.at(-1)).toContain(next);
}

it.each(Object.entries(ADVICE))('the refusal %s says what to do next', async (code, next) => {
  problem = code;
  await expectAdvice(code === 'bad-request' ? 2 : 1, `it is ${code}`, next, ['status']);
});

it('a refusal that only a newer daemon knows says where to look', async () => {
  problem = 'from-the-future';
  await expectAdvice(1, 'it is from-the-future', 'See the log', ['status']);
});

it('whoever answers something else is named as a stranger', async () => {
  problem = null;
  await expectAdvice(1, 'not from a raftwalld', 'points to a raftwalld', ['status']);
});

const NOWHERE = ['--socket', '/nonexistent/s'];

describe('wrong usage', () => {
  const HELP = '--help';
  it.each([
    ['too few words', ['members', 'add', 'fw4'], "missing required argument 'address'"],
    ['too many words', ['transfer', 'a', 'b'], 'too many arguments'],
    ['another command', ['bogus'], "unknown command 'bogus'"],
    ['another option', ['status', '--bogus'], "unknown option '--bogus'"],
    ['--sport', ['flows', '--sport', 'x'], '--sport must be a whole number, not x'],
    ['--nat-port', ['flows', '--nat-port', 'x'], '--nat-port must be a whole number, not x'],
    ['a count of deletes', ['flows', 'delete', '--all', '--count'], '--count cannot be used with'],
    ['a count with a limit', ['flows', '--count', '--limit', '1'], '--count cannot be used with'],
    ['a long mark', ['flows', 'mark', '0x100000000', '--all'], 'more than 32 bits'],
    ['a mark that is none', ['flows', 'mark', 'red', '--all'], 'the mark must be a whole number'],
    ['marks of everything', ['flows', 'mark', '1'], 'needs a filter'],
    ['ends of everything', ['flows', 'delete'], 'needs a filter'],
    ['two hosts', ['flows', 'delete', '-s', '10.0.0.4', '-s', '10.0.0.5'], 'once for each value'],
    ['ends of some', ['flows', '--limit', '5', 'delete'], '--limit cannot be used with'],
    ['a limit of some', ['flows', '--proto', 'tcp', 'limit', '5'], 'takes no filter'],
    ['one flow watched', ['flows', '--key', 'aa', 'watch'], 'does not take --key or --limit'],
    ['--recent', ['watch', '--recent', 'x'], '--recent needs a whole number'],
    ['--wait-ready', ['status', '--wait-ready', 'soon'], '--wait-ready needs a number'],
    ['--wait', ['members', 'add', 'a', 'b:1', '--wait', 'x'], '--wait must be a number'],
    ['--days', ['pki', 'create', '/x', 'edge', '--days', '0'], '--days must be a whole number'],
    ['a bad name', ['pki', 'issue', '/nonexistent', 'a/b'], 'is not a valid name'],
    ['the name of the authority', ['pki', 'issue', '/nonexistent', 'ca'], 'reserved for the CA'],
    ['another shell', ['completion', 'csh'], 'completion supports bash, zsh, fish'],
    ['two daemons', ['--socket', '/x', '--url', 'http://x', 'status'], 'cannot be used together'],
    ['another protocol', ['--url', 'ftp://x', 'status'], 'not an http: or https: URL'],
    ['a token for nobody', ['--token-file', '/x', 'status'], 'need --url'],
    ['recover by accident', ['recover'], 'To confirm, add --yes'],
  ])('%s', async (_name, argv, what) => {
    await expectAdvice(2, what, HELP, argv);
  });
});

describe('what cannot be done', () => {
  it.each([
    ['-x alone', ['-x'], '-x alone lists nothing', '-i or -e'],
    [
      'another parameter',
      ['-s', 'bogus'],
      "unknown parameter `bogus'",
      'Valid values: network, cache',
    ],
    ['a token file', ['--url', 'https://x', '--token-file', '/none', 'status'], '/none', 'exists'],
    ['a file to import', ['import', '/none'], '/none', 'exists'],
    [
      'a backup to restore',
      ['snapshot', 'restore', '/none', '--config', '/none.yaml'],
      '/none.yaml',
      '--check',
    ],
    [
      'a certificate',
      ['pki', 'issue', '/nonexistent/pki', 'fw1'],
      'no such file',
      'file or directory exists',
    ],
  ])('%s', async (_name, argv, what, next) => {
    await expectAdvice(1, what, next, argv);
  });

  it('a conntrackd.conf with a fault, by its line', async () => {
    const file = join(directory, 'conntrackd.conf');
    await writeFile(file, 'General {\n}\n}\n');
    await expectAdvice(1, file, 'Fix the file', ['import', file]);
  });

  it('an authority that would be written over', async () => {
    const pki = join(directory, 'pki');
    expect(await raftwall('pki', 'create', pki, 'edge')).toMatchObject({ code: 0 });
    await expectAdvice(1, 'ca.pem exists', 'Move it away', ['pki', 'create', pki, 'edge']);
  });

  it('a machine that is not set up', async () => {
    const argv = ['--socket', join(directory, 'run/raftwall/raftwall.sock'), 'status'];
    await expectAdvice(3, 'is not set up', 'raftwall init', argv);
    await mkdir(join(directory, 'etc/raftwall'), { recursive: true });
    await writeFile(join(directory, 'etc/raftwall/raftwall.yaml'), '');
    await expectAdvice(3, 'cannot be reached', 'systemctl start', argv);
  });

  it('a request that older members do not support, without blaming this one', async () => {
    problem = 'unsupported';
    expect((await raftwall('config', 'rollback')).err).toContain('the version of each member');
  });

  it('a daemon that is not there', async () => {
    const next = 'systemctl start raftwalld';
    await expectAdvice(3, 'cannot be reached', next, [...NOWHERE, 'status']);
    await expectAdvice(1, 'cannot be reached', next, [...NOWHERE, '-s']);
  });
});

it('no error of this program is made without its class', async () => {
  const source = fileURLToPath(new URL('../../src/', import.meta.url));
  const files = (await readdir(source, { recursive: true })).filter((name) => name.endsWith('.ts'));
  for (const name of files) {
    const text = await readFile(join(source, name), 'utf8');
    expect({ name, plain: text.match(/new (Type|Range)?Error\(/g) }).toEqual({ name, plain: null });
  }
});
