import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

// Processes and schema compilers start slowly on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

const BIN = fileURLToPath(new URL('../../bin/raftwalld', import.meta.url));
const FAKE = fileURLToPath(new URL('../fixtures/raftwalld-with-fake-node.js', import.meta.url));

let directory = '';
let valid = '';

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'raftwalld-test-'));
  valid = join(directory, 'valid.yaml');
  await writeFile(
    valid,
    `cluster: { name: c, members: [{ id: a, address: "10.0.0.1:7650" }, { id: b, address: "10.0.0.2:7650" }] }
node: { id: a }
peers: { insecure: true }
`,
  );
});

afterAll(() => rm(directory, { recursive: true }));

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function collect(child: ChildProcess): Promise<Ended> {
  let stdout = '';
  let stderr = '';
  child.stdout?.on('data', (chunk) => {
    stdout += chunk;
  });
  child.stderr?.on('data', (chunk) => {
    stderr += chunk;
  });
  return new Promise((resolve) => {
    child.on('close', (code) => resolve({ code, stdout, stderr }));
  });
}

const raftwalld = (...args: string[]) => collect(spawn(BIN, args, { cwd: '/' }));

function startFake(behaviour: string): ChildProcess {
  const env = { ...process.env, FAKE_NODE: behaviour, NOTIFY_SOCKET: '' };
  return spawn(process.execPath, [FAKE, '--config', valid], { env });
}

/** Resolves when the process has written a log line with this message. */
function logged(child: ChildProcess, message: string): Promise<void> {
  return new Promise((resolve) => {
    if (child.stderr === null) throw new TypeError('stderr is piped');
    createInterface(child.stderr).on('line', (line) => {
      if (line.includes(message)) resolve();
    });
  });
}

describe('raftwalld as a program', () => {
  it('validates a configuration with --check and warns on stderr', async () => {
    const { code, stdout, stderr } = await raftwalld('--check', '--config', valid);
    expect({ code, stdout }).toEqual({ code: 0, stdout: `${valid}: valid\n` });
    expect(stderr).toMatch(/^warning: cluster.members has two voters/);
  });

  it('exits 78 with one line per fault on stderr, checking or not', async () => {
    const file = join(directory, 'faulty.yaml');
    await writeFile(
      file,
      'cluster: { name: c, members: [] }\nnode: { id: a, dataDri: /x }\npeers: {}\n',
    );
    for (const args of [
      ['--check', '--config', file],
      ['--config', file],
    ]) {
      const { code, stdout, stderr } = await raftwalld(...args);
      expect({ code, stdout }).toEqual({ code: 78, stdout: '' });
      expect(stderr.trimEnd().split('\n')).toEqual([
        expect.stringMatching(/^cluster\.members: has 0 entries; allowed: 1 to 64 entries/),
        expect.stringMatching(/^node\.dataDri: is not a known key, did you mean dataDir\?/),
        expect.stringMatching(/^peers: has neither/),
      ]);
    }
  });

  it('refuses a file with 300,000 VIPs, and names the limit', async () => {
    const file = join(directory, 'many.yaml');
    await writeFile(file, `cluster: { virtualAddresses: [${'x,'.repeat(300_000)}] }\n`);
    for (const mode of [['--check'], []]) {
      expect(await raftwalld(...mode, '--config', file)).toEqual({
        code: 78,
        stdout: '',
        stderr: '(file): has too many values; allowed: at most 100000\n',
      });
    }
  });

  it.each([
    ['exits', 'process.exit(0)', 'a thread exited with code 0'],
    ['throws', 'throw new Error("broken")', 'broken'],
  ])('fails --check if the thread that checks the file %s', async (name, death, message) => {
    const [file, preload] = [join(directory, `${name}.yaml`), join(directory, `${name}.cjs`)];
    await writeFile(file, readFileSync(valid, 'utf8') + '# a long file\n'.repeat(1_000));
    await writeFile(preload, `if (!require('node:worker_threads').isMainThread) ${death};`);
    const env = { ...process.env, NODE_OPTIONS: `--require=${preload}` };
    const ended = await collect(spawn(BIN, ['--check', '--config', file], { env }));
    const stderr = `(file): could not be checked: ${message}\n`;
    expect(ended).toEqual({ code: 78, stdout: '', stderr });
  });

  it('logs the warnings of Node.js as JSON lines, from every thread', async () => {
    const daemon = startFake('warnings');
    const ended = collect(daemon);
    await logged(daemon, 'in a nested worker');
    daemon.kill('SIGTERM');
    const lines = (await ended).stderr.trimEnd().split('\n');
    const places = [
      'before the log is open',
      'in the main thread',
      'in a worker',
      'in a nested worker',
    ];
    expect(lines.map((line) => JSON.parse(line)).filter((it) => 'warning' in it)).toMatchObject(
      places.map((place) => ({
        msg: 'Node.js reported a warning',
        warning: expect.stringContaining(place),
      })),
    );
  });

  it('gives each line its priority if stderr is the journal, and only then', async () => {
    const file = join(directory, 'journal');
    const fd = openSync(file, 'w');
    const { dev, ino } = fstatSync(fd, { bigint: true });
    const env = { ...process.env, NOTIFY_SOCKET: '', JOURNAL_STREAM: `${dev}:${ino}` };
    const start = (config: string, stderr: number | 'pipe'): ChildProcess =>
      spawn(process.execPath, [FAKE, '--config', config], {
        env,
        stdio: ['ignore', 'ignore', stderr],
      });
    const journal = (): string => readFileSync(file, 'utf8');
    const daemon = start(valid, fd);
    try {
      await expect.poll(journal).toContain('"info"');
    } finally {
      daemon.kill('SIGKILL');
    }
    expect(journal()).toMatch(/^<4>\{"level":40.*two voters/m);
    expect(journal()).toMatch(/^<6>\{"level":30/m);
    const faulty = join(directory, 'two-errors.yaml');
    await writeFile(faulty, 'node: { id: a, one: 1, two: 2 }\n');
    const [{ stderr }] = await Promise.all([
      collect(start(faulty, 'pipe')),
      collect(start(faulty, fd)),
    ]);
    closeSync(fd);
    expect(stderr).toMatch(/^node\.two/m);
    expect(journal()).toContain(stderr.replace(/^(?=.)/gm, '<3>'));
  });

  it('exits 78 for certificates and tokens that cannot be read, checking or not', async () => {
    const file = join(directory, 'no-files.yaml');
    await writeFile(
      file,
      `cluster: { name: c, members: [{ id: a, address: "10.0.0.1:7650" }] }
node: { id: a }
peers: { tls: { ca: /nope/ca, cert: /nope/cert, key: ${valid} } }
api: { listen: "127.0.0.1:7680", tokensFile: /nope/tokens }
`,
    );
    for (const args of [['--check'], []]) {
      const { code, stdout, stderr } = await raftwalld(...args, '--config', file);
      expect({ code, stdout }).toEqual({ code: 78, stdout: '' });
      expect(stderr.trimEnd().split('\n')).toEqual([
        expect.stringMatching(/^peers\.tls\.ca: cannot be used: ENOENT/),
        expect.stringMatching(/^peers\.tls\.cert: cannot be used: ENOENT/),
        expect.stringMatching(/^api\.tokensFile: cannot be used: ENOENT/),
      ]);
    }
  });

  it('warns of a certificate that ends soon, and starts with it all the same', async () => {
    const [cert, key] = [join(directory, 'a.pem'), join(directory, 'a.key')];
    const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -days 29`;
    execFileSync('openssl', [...args.split(' '), '-keyout', key, '-out', cert], {
      stdio: 'ignore',
    });
    const file = join(directory, 'old.yaml');
    const write = (id: string) =>
      writeFile(
        file,
        `cluster: { name: c, members: [{ id: ${id}, address: "10.0.0.1:7650" }] }
node: { id: ${id} }
peers: { tls: { ca: ${cert}, cert: ${cert}, key: ${key} } }
`,
      );
    await write('a');
    const { code, stderr } = await raftwalld('--check', '--config', file);
    expect(code).toBe(0);
    expect(stderr).toMatch(/^warning: peers\.tls\.cert \(.*a\.pem\) expires on \d{4}-\d\d-\d\d: /m);
    // The others would refuse it, at the next connection or in some weeks.
    await write('b');
    const mistaken = await raftwalld('--check', '--config', file);
    expect(mistaken.code).toBe(78);
    expect(mistaken.stderr).toMatch(
      /^peers\.tls\.cert: cannot be used: it is the certificate of CN=a;/,
    );
  });

  it('names the line of the tokens file that has no role, if the API listens for those who have tokens', async () => {
    const [file, tokens] = [join(directory, 'tokens.yaml'), join(directory, 'tokens')];
    await writeFile(tokens, `# Prometheus\nprometheus superuser sha256:${'0'.repeat(64)}\n`);
    const check = async (listen: string) => {
      await writeFile(
        file,
        `cluster: { name: c, members: [{ id: a, address: "10.0.0.1:7650" }] }
node: { id: a }
peers: { insecure: true }
api: { ${listen}tokensFile: ${tokens} }
`,
      );
      return await raftwalld('--check', '--config', file);
    };
    const { code, stderr } = await check('listen: "127.0.0.1:7680", ');
    expect(code).toBe(78);
    expect(stderr).toMatch(
      /^api\.tokensFile: cannot be used: Line 2 .* no valid role: found superuser/m,
    );
    expect(await check('')).toMatchObject({ code: 0 });
  });

  it('exits 64 for wrong arguments and 0 for --help and --version', async () => {
    expect((await raftwalld('--bogus')).code).toBe(64);
    expect(await raftwalld('--version')).toMatchObject({ code: 0, stdout: '0.7.0\n' });
    expect((await raftwalld('--help')).code).toBe(0);
  });
});

describe('raftwalld with a node', () => {
  it.each(['SIGTERM', 'SIGINT'] as const)(
    'V4 leaves in order and exits 0 on %s',
    async (signal) => {
      const child = startFake('well');
      const end = collect(child);
      await logged(child, 'The node is up');
      child.kill(signal);
      const { code, stderr } = await end;
      expect(code).toBe(0);
      const messages = stderr
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line).msg);
      expect(messages.slice(-3)).toEqual([
        'Shutting down',
        'fake node stops',
        'The node has stopped',
      ]);
    },
  );

  it('reads its files again on SIGHUP, and goes on', async () => {
    const child = startFake('well');
    const end = collect(child);
    const again = logged(child, 'fake node reads again');
    await logged(child, 'The node is up');
    child.kill('SIGHUP');
    await again;
    child.kill('SIGTERM');
    expect((await end).code).toBe(0);
  });

  it('leaves in order and exits 74 after a storage failure', async () => {
    const { code, stderr } = await collect(startFake('storage'));
    expect(code).toBe(74);
    expect(stderr).toContain('fsync failed');
    expect(stderr).toContain('fake node stops');
  });

  it('goes on where its log cannot be written, as on a full disk', async () => {
    const full = openSync('/dev/full', 'w');
    const env = { ...process.env, FAKE_NODE: 'storage', NOTIFY_SOCKET: '' };
    const stdio = ['ignore', 'ignore', full] as const;
    const child = spawn(process.execPath, [FAKE, '--config', valid], { env, stdio: [...stdio] });
    closeSync(full);
    expect((await collect(child)).code).toBe(74);
  });

  it('leaves in order and exits 70 after a failure that a restart may mend', async () => {
    const { code, stderr } = await collect(startFake('kernel'));
    expect(code).toBe(70);
    expect(stderr).toContain('the listener has stopped');
    expect(stderr).toContain('fake node stops');
  });

  it.each([
    ['no-start', 'The peer port is taken'],
    ['rejection', 'nobody caught me'],
    ['exception', 'nobody caught me'],
  ])('logs what was unforeseen and exits 70: %s', async (behaviour, message) => {
    const { code, stderr } = await collect(startFake(behaviour));
    expect(code).toBe(70);
    const fatal = stderr
      .split('\n')
      .find((line) => line.includes('"level":60,"levelName":"fatal"'));
    expect(fatal).toContain(message);
  });

  it('V4 leaves in order though a script sends SIGTERM until it is gone', async () => {
    const child = startFake('slow');
    const end = collect(child);
    await logged(child, 'The node is up');
    child.kill('SIGTERM');
    await logged(child, 'fake node stops');
    child.kill('SIGTERM');
    child.kill('SIGUSR2');
    expect((await end).code).toBe(0);
  });

  it('does not wait for the order after a second Ctrl-C', async () => {
    const child = startFake('stuck');
    const end = collect(child);
    await logged(child, 'The node is up');
    child.kill('SIGTERM');
    await logged(child, 'fake node stops');
    child.kill('SIGINT');
    expect((await end).code).toBe(70);
  });
});
