import { randomBytes } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readConfigFile } from '@raftwall/daemon/config';
import { describe, expect, it } from 'vitest';
import { missingMembers } from '../../src/up/restart-order.ts';
import { readSecret } from '../../src/up/secret-file.ts';
import { directoryWith } from '../support/keepalived-files.ts';
import { runMain } from '../support/run-main.ts';

const CONFIG = 'etc/raftwall/raftwall.yaml';
const SECRET = 'etc/raftwall/secret';
const KEEPALIVED = 'etc/keepalived/keepalived.conf';
const DATA = 'var/lib/raftwall';
const secret = randomBytes(32).toString('hex');

/** Nothing listens on port 1, so fw1 is silent. This machine is fw2. */
const file = `cluster:
  name: edge
  members: [{ id: fw1, address: "127.0.0.2:1" }, { id: fw2, address: 127.0.0.1 }]
peers: { secretFile: /${SECRET} }
`;
const vrrp = 'vrrp: { instance: { instance: VI_1 } }\n';
const keepalived = `vrrp_instance VI_1 {
  interface eth1
  virtual_router_id 51
  priority 100
  virtual_ipaddress {
    198.18.1.1/24
  }
}
`;

function machineWith(files = {}): string {
  const root = directoryWith({ [CONFIG]: file, [SECRET]: secret, ...files });
  chmodSync(join(root, SECRET), 0o600);
  return root;
}

const up = (root: string, ...more: readonly string[]) =>
  runMain('/nowhere', ['up', '--root', root, '--yes', '--json', ...more]);
const configIn = async (root: string) => (await readConfigFile(join(root, CONFIG))).config;

async function expectRefusal(
  root: string,
  text: RegExp,
  ...more: readonly string[]
): Promise<void> {
  expect(await up(root, ...more)).toMatchObject({ code: 1, err: expect.stringMatching(text) });
  expect(existsSync(join(root, 'var'))).toBe(false);
}

describe('up on a blank machine', () => {
  it('finds its id, keeps every path below --root, and changes nothing the second time', async () => {
    const root = machineWith({ [CONFIG]: file + vrrp, [KEEPALIVED]: keepalived });
    const waiting = { node: 'fw2', state: 'waiting', waitingFor: ['fw1'] };
    expect(JSON.parse((await up(root, '--dry-run')).out)).toMatchObject({
      ...waiting,
      changed: true,
    });
    expect(existsSync(join(root, 'var'))).toBe(false);
    expect(JSON.parse((await up(root)).out)).toMatchObject({ ...waiting, changed: true });
    expect(JSON.parse((await up(root)).out)).toMatchObject({ ...waiting, changed: false });
    expect(readFileSync(join(root, CONFIG), 'utf8')).toBe(file + vrrp);
    const paths = JSON.stringify(await configIn(root)).match(/"\/[^"]+"/g);
    expect(paths.length).toBeGreaterThan(8);
    expect(paths.filter((it) => !it.startsWith(`"${root}/`))).toEqual([]);
    const key = join(root, DATA, 'pki/secret.key');
    expect([statSync(key).mode & 0o777, readFileSync(key, 'utf8').includes(secret)]).toEqual([
      0o600,
      false,
    ]);
  });

  it('U4 lets one of two commands wait for the other', async () => {
    const root = machineWith({ [CONFIG]: file + vrrp, [KEEPALIVED]: keepalived });
    const runs = await Promise.all([up(root), up(root)]);
    expect(runs).toMatchObject([{ code: 0 }, { code: 0 }]);
    expect(runs.map(({ out }) => JSON.parse(out).changed).toSorted()).toEqual([false, true]);
    expect(runs.map(({ err }) => err).join()).toContain('Waiting for another raftwall up');
  });

  it('U8 names the cause of a wait with --no-start', async () => {
    const { next } = JSON.parse((await up(machineWith(), '--no-start')).out);
    expect(next[0]).toContain('fw1 at 127.0.0.2:1: connection refused');
  });

  it('stores a trial beside the file, and leaves keepalived.conf alone', async () => {
    const root = machineWith({ [CONFIG]: file + vrrp, [KEEPALIVED]: keepalived });
    expect(JSON.parse((await up(root, '--trial')).out)).toMatchObject({ changed: true, files: [] });
    expect((await configIn(root)).kernel.apply).toBe(false);
  });

  it('prints the keys that keepalived.conf needs, and accepts them', async () => {
    const root = machineWith({ [KEEPALIVED]: keepalived });
    await expectRefusal(root, /has no section vrrp.*198\.18\.1\.1.*instance: VI_1/s);
    const { err } = await up(root);
    writeFileSync(join(root, CONFIG), file + err.slice(err.indexOf('\nvrrp:')));
    expect(await up(root)).toMatchObject({ code: 0 });
  });

  it.each([
    [
      file.replace('127.0.0.1', '198.18.9.9'),
      /node\.id: is missing, and this machine has the address of none/,
    ],
    [
      file.replace('127.0.0.2', '127.0.0.1'),
      /node\.id: is missing, and this machine has the address of several/,
    ],
    [`${file}node: { id: fw7, join: true }`, /node\.id: is "fw7", which is not among/],
    [file.replace('secretFile', 'insecure: true, secretFile'), /cannot be combined with insecure/],
    [file.replace(/secretFile.*secret/, 'insecure: true'), /has no peers\.secretFile/],
    [file.replace(SECRET, 'etc/raftwall/none'), /none is not a file/],
    [`${file}node: { dataDir: /srv/raftwall }`, /\/srv\/raftwall, which is not below/],
  ])('refuses %j', (text, message) => expectRefusal(machineWith({ [CONFIG]: text }), message));

  it.each(['group: G2', 'instance: VI_2'])('names a %s that keepalived.conf lacks', (wrong) => {
    const text = `${file}vrrp: { instance: { ${wrong} } }`;
    const root = machineWith({ [CONFIG]: text, [KEEPALIVED]: keepalived });
    return expectRefusal(root, /names the vrrp_\w+ \w+2, which keepalived.conf does not have/);
  });

  it('refuses a trial without keepalived', () =>
    expectRefusal(machineWith(), /a trial watches/, '--trial'));
});

it('a member keeps its id without its address, and only its own keys count in local.yaml', async () => {
  const root = machineWith({
    [`${DATA}/local.yaml`]: 'node: { id: fw1 }\napi: { socket: /elsewhere }\n',
  });
  expect((await configIn(root)).node.id).toBe('fw2');
  mkdirSync(join(root, DATA, 'log'));
  expect(await configIn(root)).toMatchObject({
    node: { id: 'fw1' },
    api: { socket: expect.stringContaining(root) },
  });
  writeFileSync(join(root, DATA, 'local.yaml'), '\0\0\0');
  await expect(configIn(root)).rejects.toThrow(/local\.yaml, which is damaged/);
});

describe('the secret', () => {
  const read = (content) => readSecret(join(machineWith({ [SECRET]: content }), SECRET));

  it.each([0o640, 0o604, 0o620])('is refused with the mode %d', async (mode) => {
    const root = machineWith();
    chmodSync(join(root, SECRET), mode);
    await expectRefusal(root, /other users have access.*\n.*chmod 600/);
  });

  it.each([
    ['', /it has 0 characters/],
    ['changeme', /it has 8 characters/],
    ['a'.repeat(64), /pattern/],
    ['password1'.repeat(8), /pattern/],
    ['abcdefghijklmnopqrstuvwxyz0123456789', /pattern/],
    ['0123456789abcdef'.repeat(4), /pattern/],
    [`${secret}\n${secret}`, /not one line/],
    [secret.repeat(100), /larger than the limit/],
  ])('%#: a weak or broken one is refused', (text, message) =>
    expectRefusal(machineWith({ [SECRET]: text }), message),
  );

  it.each([
    `${secret}\n`,
    `\ufeff${secret}\r\n\r\n`,
    `  ${secret}\t`,
    Buffer.from(`\ufeff${secret}\r\n`, 'utf16le'),
  ])('%#: is the same however an editor has saved it', async (content) =>
    expect(await read(content)).toBe(secret),
  );
});

const states = {
  ready: { reachable: true, ready: true },
  unready: { reachable: true, ready: false },
  witness: { reachable: true, ready: false, witness: true },
  down: { reachable: false, ready: false },
};

it.each([
  ['ready', 'ready', 'unfinished', false],
  ['ready', 'down', 'none', true],
  ['ready', 'unready', 'none', true],
  ['down', 'down', 'none', false],
  ['down', 'down', 'predecessors', true],
  ['down', 'down', 'unfinished', true],
  ['down', 'unready', 'unfinished', true],
  ['unready', 'unready', 'predecessors', false],
  ['down', 'witness', 'unfinished', false],
])('U3 a member that was %s and is %s, among %s, stops a restart: %s', (was, is, list, stops) => {
  const statusWith = (state: string) => ({
    node: 'fw1',
    members: [
      { id: 'fw1', ...states[state] },
      { id: 'fw2', ...states[state] },
    ],
  });
  const restarts = { predecessors: [], unfinished: [], [list]: ['fw2'] };
  expect(missingMembers(statusWith(is), statusWith(was), restarts)).toEqual(stops ? ['fw2'] : []);
});
