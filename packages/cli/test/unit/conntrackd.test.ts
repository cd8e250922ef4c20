import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AdminApi, NodeRegistry } from '@raftwall/admin-api';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFailed, vi } from 'vitest';
import { FakeNode } from '../../../admin-api/test/fixtures/fake-node.ts';

// Each command starts processes, slowly on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

const WRAPPER = fileURLToPath(new URL('../../../../deploy/conntrackd/conntrackd', import.meta.url));
const RAFTWALLD = fileURLToPath(new URL('../../../daemon/bin/raftwalld', import.meta.url));
const RAFTWALL = fileURLToPath(new URL('../../bin/raftwall', import.meta.url));

let directory: string;
let config: string;
let node: FakeNode;
let api: AdminApi;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'raftwall-conntrackd-'));
  config = join(directory, 'conntrackd.conf');
  const socket = join(directory, 's');
  await writeFile(`${config}.raftwall`, `RAFTWALL_SOCKET=${socket}\nRAFTWALL_CONFIG=/none.yaml\n`);
  const nobody = join(directory, 'nobody');
  await writeFile(join(directory, 'other.conf.raftwall'), `RAFTWALL_SOCKET=${nobody}\n`);
  node = new FakeNode();
  api = new AdminApi(
    { socket, listen: null, tls: null, tokensFile: null, dashboardFiles: {} },
    { node, registry: new NodeRegistry().registry, config: {}, logger: null },
  );
  await api.start();
});

afterAll(async () => {
  await api.stop();
  await rm(directory, { recursive: true });
});

beforeEach(() => {
  node.reconciles.length = 0;
});

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function run(...args: string[]): Promise<Ended> {
  return start(WRAPPER, args);
}

function start(program: string, args: readonly string[], cwd = '/'): Promise<Ended> {
  const child = spawn(program, args, { cwd, env: { ...process.env, RAFTWALL, RAFTWALLD } });
  let stdout = '';
  let stderr = '';
  child.stdout.on('data', (chunk) => {
    stdout += chunk;
  });
  child.stderr.on('data', (chunk) => {
    stderr += chunk;
  });
  return new Promise((resolve) => {
    child.on('close', (code) => resolve({ code, stdout, stderr }));
  });
}

const conntrackd = (...args: string[]) => run('-C', config, ...args);
/** Where no daemon is. */
const nowhere = (...args: string[]) => run('-C', join(directory, 'other.conf'), ...args);

describe('a notify script such as primary-backup.sh', () => {
  it('becomes primary: -c, -f, -R, -B succeed and print nothing', async () => {
    for (const verb of ['-c', '-f', '-R', '-B']) {
      expect(await conntrackd(verb)).toMatchObject({ code: 0, stdout: '' });
    }
    expect(node.reconciles).toHaveLength(3);
  });

  it('becomes backup: -s, -t, -n succeed', async () => {
    expect(await conntrackd('-s')).toMatchObject({ code: 0, stderr: '' });
    for (const verb of ['-t', '-n']) {
      expect(await conntrackd(verb)).toMatchObject({ code: 0, stdout: '' });
    }
  });

  it('may call raftwall itself, and name its configuration', async () => {
    const { code } = await start(RAFTWALL, ['--socket', join(directory, 's'), '-C', config, '-c']);
    expect(code).toBe(0);
    expect(node.reconciles).toHaveLength(1);
  });

  it('learns by exactly 1 that no daemon runs', async () => {
    for (const verb of ['-s', '-c', '-t', '-n', '-f', '-R', '-B', '-i', '-k']) {
      const { code, stderr } = await nowhere(verb);
      expect({ verb, code }).toEqual({ verb, code: 1 });
      expect(stderr).toContain("[ERROR] can't connect: is conntrackd running?");
    }
  });
});

describe('-k', () => {
  /** A process that answers like a daemon, and outlives its socket a little when it is asked to end. */
  const program = `
    import { AdminApi, NodeRegistry } from ${JSON.stringify(import.meta.resolve('@raftwall/admin-api'))};
    const api = new AdminApi(
      { socket: process.argv[1], listen: null, tls: null, tokensFile: null, dashboardFiles: {} },
      {
        node: { status: () => ({ ready: true }) },
        registry: new NodeRegistry().registry,
        config: {},
        logger: null,
        shutDown: () => api.stop().then(() => setTimeout(() => process.exit(0), 300)),
      },
    );
    await api.start();
    console.log('up');`;

  it.each(['the wrapper', 'raftwall itself'])(
    'by %s ends the daemon, and returns when its process is gone',
    async (by) => {
      const socket = join(directory, 'k');
      await writeFile(join(directory, 'k.conf.raftwall'), `RAFTWALL_SOCKET=${socket}\n`);
      const daemon = spawn(process.execPath, ['--input-type=module', '-e', program, socket]);
      let isGone = false;
      daemon.once('exit', () => {
        isGone = true;
      });
      await once(daemon.stdout, 'data');
      const ended =
        by === 'the wrapper'
          ? run('-C', join(directory, 'k.conf'), '-k')
          : start(RAFTWALL, ['--socket', socket, '-k']);
      expect(await ended).toEqual({ code: 0, stdout: '', stderr: '' });
      expect(isGone).toBe(true);
    },
  );
});

describe("VyOS's op-mode", () => {
  it('gets a <flow> a line with at least two <meta>, from -i ct -x and -e ct -x', async () => {
    for (const [verb, source] of [
      ['-i', '192.168.0.2'],
      ['-e', '192.168.0.2'],
    ] as const) {
      const { code, stdout } = await conntrackd(verb, 'ct', '-x');
      expect(code).toBe(0);
      const lines = stdout.trimEnd().split('\n');
      expect(lines).toHaveLength(1);
      expect(lines[0]).toMatch(/^<flow>.*<\/flow>$/);
      expect(lines[0]?.match(/<meta /g)?.length).toBeGreaterThanOrEqual(2);
      expect(lines[0]).toContain(`<src>${source}</src>`);
    }
  });

  it('-f internal, -f external, -s exp and lists of expectations succeed', async () => {
    for (const args of [
      ['-f', 'internal'],
      ['-f', 'external'],
      ['-s', 'exp'],
      ['-i', 'expect', '-x'],
    ]) {
      expect(await conntrackd(...args)).toMatchObject({ code: 0 });
    }
  });
});

describe('the command line', () => {
  it('every topic of -s that sosreport asks for succeeds', { tags: ['long'] }, async () => {
    for (const topic of [
      'network',
      'cache',
      'runtime',
      'link',
      'rsqueue',
      'queue',
      'ct',
      'expect',
      'process',
    ]) {
      expect({ topic, ...(await conntrackd('-s', topic)) }).toMatchObject({ topic, code: 0 });
    }
  });

  it('takes a relative path after -C, and an abbreviated topic', async () => {
    for (const file of ['conntrackd.conf', './conntrackd.conf']) {
      const { code, stdout } = await start(WRAPPER, ['-C', file, '-s', 'run'], directory);
      expect(code).toBe(0);
      expect(stdout).toMatch(/^daemon uptime: \d+ min\n/);
    }
  });

  it('-s shows a reachable member as a connected link', async () => {
    expect((await conntrackd('-s')).stdout).toMatch(
      /^TCP traffic .* server=connected client=connected:$/m,
    );
  });

  it('unknown parameters fail with 1, unknown options help and exit 0', async () => {
    expect(await conntrackd('-s', 'bogus')).toMatchObject({ code: 1, stdout: '' });
    expect(await conntrackd('-f', 'bogus')).toMatchObject({ code: 1 });
    const { code, stdout, stderr } = await conntrackd('-z');
    expect({ code, stderr }).toEqual({ code: 0, stderr: '[ERROR] Unknown option: -z\n' });
    expect(stdout).toContain('Usage: conntrackd');
  });

  it('takes options in any order, and of two commands the last one', async () => {
    expect(await run('-s', 'queue', '-C', config)).toMatchObject({ code: 0 });
    const { stdout } = await conntrackd('-s', '-i');
    expect(stdout).toContain('src=192.168.0.2');
    expect(stdout).not.toContain('replicated table');
  });

  it('-F is refused, and -d without a configuration fails with 1', async () => {
    expect(await conntrackd('-F')).toMatchObject({ code: 1 });
    const { code, stderr } = await conntrackd('-d');
    expect({ code, stderr }).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("can't open config file"),
    });
  });
});

it('-d starts what agents look for by name and command line, and -k ends it', {
  tags: ['long'],
}, async () => {
  const own = join(directory, 'own.conf');
  const [socket, yaml] = [join(directory, 'own.sock'), join(directory, 'own.yaml')];
  await writeFile(`${own}.raftwall`, `RAFTWALL_SOCKET=${socket}\nRAFTWALL_CONFIG=${yaml}\n`);
  // A witness needs neither a kernel nor rights.
  await writeFile(
    yaml,
    `cluster: { name: c, members: [{ id: w, address: "127.0.0.1:${await freePort()}" }, { id: fw1, address: "192.0.2.1:7650" }] }
node: { id: w, witness: true, dataDir: ${directory}/data }
peers: { insecure: true }
api: { socket: ${socket} }
`,
  );
  const find = () => start('pgrep', ['-f', `^conntrackd -d -C ${own}`]);
  expect(await run('-d', '-C', own)).toMatchObject({ code: 0, stdout: '' });
  const pid = (await find()).stdout.trim();
  expect(pid).toMatch(/^\d+$/);
  onTestFailed(() => void process.kill(Number(pid), 'SIGKILL'));
  expect(await readFile(`/proc/${pid}/comm`, 'utf8')).toBe('conntrackd\n');
  expect(await run('-k', '-C', own)).toMatchObject({ code: 0 });
  expect(await find()).toMatchObject({ code: 1, stdout: '' });
});

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  return port;
}
