import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { AdminApi, NodeRegistry } from '@raftwall/admin-api';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { FakeNode, sampleFlow, sampleStatus } from '../../../admin-api/test/fixtures/fake-node.ts';
import { newCounters, sampleUsage } from '../../../admin-api/test/fixtures/whole-registry.ts';

// Processes and schema compilers start slowly on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

const BIN = fileURLToPath(new URL('../../bin/raftwall', import.meta.url));
const POLL = { timeout: 30_000, interval: 20 };

let directory = '';
let socket = '';
let node: FakeNode;
let counters: ReturnType<typeof newCounters>;
let api: AdminApi | null = null;
let child: ChildProcess | null = null;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'raftwall-watch-'));
  socket = join(directory, 'raftwall.sock');
  node = new FakeNode();
  counters = newCounters();
  await startApi();
});

afterEach(async () => {
  child?.kill('SIGKILL');
  await api?.stop();
  await rm(directory, { recursive: true });
});

async function startApi(): Promise<void> {
  const made = new NodeRegistry();
  made.observe({ node, counters, tableUsage: () => sampleUsage });
  api = new AdminApi(
    { socket, listen: null, tls: null, tokensFile: null, dashboardFiles: {} },
    { node, registry: made.registry, config: {}, logger: null },
  );
  await api.start();
}

/** What a terminal of that size shows while `raftwall watch` runs on it. */
class WatchedTerminal {
  readonly ended: Promise<number | null>;
  #written = '';

  constructor({ rows = 40, columns = 120 } = {}) {
    // script(1) gives the command a terminal; its own size is that of nobody's.
    const command = `stty rows ${rows} cols ${columns}; exec ${BIN} watch`;
    const environment = { ...process.env, RAFTWALL_SOCKET: socket, NO_COLOR: '1' };
    child = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], {
      env: environment,
    });
    child.stdout?.on('data', (chunk) => {
      this.#written += chunk;
    });
    const started = child;
    this.ended = new Promise((resolve) => started.on('close', resolve));
  }

  /** Everything that was written. */
  get written(): string {
    return this.#written;
  }

  /** The lines that stand there now. */
  get lines(): readonly string[] {
    const last = this.#written.split('\u001b[H').at(-1) ?? '';
    return last
      .replaceAll('\u001b[K', '')
      .split('\u001b[J')[0]!
      .split(/\r+\n/)
      .map((line) => line.trimEnd());
  }

  get text(): string {
    return this.lines.join('\n');
  }

  /** As the keyboard does. */
  interrupt(): void {
    child?.stdin?.write('\u0003');
  }
}

const event = (message: string) =>
  ({ atMs: 0, kind: 'leader', message, details: { term: 4 } }) as const;

describe('on a terminal', () => {
  it('shows cluster, rates and last events, again when something happens, and leaves the terminal as it was', async () => {
    node.emit(event('fw1 leads'));
    const terminal = new WatchedTerminal();
    await expect.poll(() => terminal.text, POLL).toContain('EVENTS\n1970-01-01');
    expect(terminal.lines).toContain('leader   fw1 (term 3)');
    expect(terminal.lines).toContain('active   fw1 (epoch 2)');
    expect(terminal.text).toMatch(/^fw2 +10\.77\.0\.2:7650 +follower +no +yes +- +1 +- +ok$/m);
    await expect.poll(() => terminal.text, POLL).toContain('rates    0.0 kernel events');
    node.current = sampleStatus({ leader: 'fw2', active: 'fw2', epoch: 3, role: 'follower' });
    node.emit(event('fw2 leads'));
    await expect.poll(() => terminal.lines, POLL).toContain('active   fw2 (epoch 3)');
    expect(terminal.lines.at(-1)).toBe('1970-01-01T00:00:00.000Z  leader      fw2 leads  term=4');
    terminal.interrupt();
    expect(await terminal.ended).toBe(0);
    // The alternate screen without cursor, and back.
    expect(terminal.written.startsWith('\u001b[?1049h\u001b[?25l')).toBe(true);
    expect(terminal.written.trimEnd().endsWith('\u001b[?25h\u001b[?1049l')).toBe(true);
  });

  it('shows how much happens a second', async () => {
    const terminal = new WatchedTerminal();
    const busy = setInterval(() => {
      counters.events.new += 100;
      counters.operationsApplied.create += 1;
    }, 1);
    await expect.poll(() => terminal.text, POLL).toMatch(/rates {4}\d[\d,]+ kernel events/);
    clearInterval(busy);
  });

  it('has no line too many and none too long', async () => {
    for (let number = 0; number < 50; number += 1) node.emit(event(`${number} ${'x'.repeat(200)}`));
    const terminal = new WatchedTerminal({ rows: 22, columns: 60 });
    await expect.poll(() => terminal.text, POLL).toContain('  49 xxx');
    expect(terminal.lines.length).toBeLessThanOrEqual(22);
    expect(Math.max(...terminal.lines.map(({ length }) => length))).toBe(60);
  });

  it('says that the daemon is away, and goes on when it is back', { tags: ['long'] }, async () => {
    const terminal = new WatchedTerminal();
    await expect.poll(() => terminal.text, POLL).toContain('leader   fw1 (term 3)');
    await api?.stop();
    await expect.poll(() => terminal.text, POLL).toContain('cannot be reached');
    node.current = sampleStatus({ term: 9 });
    await startApi();
    await expect.poll(() => terminal.text, POLL).toContain('leader   fw1 (term 9)');
    expect(terminal.text).not.toContain('cannot be reached');
    // As systemd or a closed window ends it.
    child?.kill('SIGTERM');
    await terminal.ended;
  });
});

/** Has Node collect garbage all the time: a timeout that nothing holds would never come. */
const COLLECTING = `import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
setFlagsFromString('--expose-gc');
setInterval(runInNewContext('gc'), 200).unref();`;

it('says that a daemon that stands still is away', { tags: ['long'] }, async () => {
  const module = `data:text/javascript,${encodeURIComponent(COLLECTING)}`;
  vi.stubEnv('NODE_OPTIONS', `--import ${module}`);
  await api?.stop();
  const sockets = new Set<Socket>();
  const still = createServer((connection) => sockets.add(connection)).listen(socket);
  const terminal = new WatchedTerminal();
  await expect.poll(() => terminal.text, POLL).toContain('timed out');
  terminal.interrupt();
  await terminal.ended;
  vi.unstubAllEnvs();
  for (const connection of sockets) connection.destroy();
  still.close();
});

describe('line by line', () => {
  const start = (...args: string[]) => {
    const environment = { ...process.env, RAFTWALL_SOCKET: socket };
    const started = spawn(BIN, args, { env: environment, stdio: ['ignore', 'pipe', 'inherit'] });
    child = started;
    const ended = new Promise((resolve) => started.on('close', resolve));
    return { lines: createInterface(started.stdout)[Symbol.asyncIterator](), ended };
  };

  it('--json gives the last events where they are asked for, and those that follow', async () => {
    for (const message of ['one', 'two', 'three']) node.emit(event(message));
    const { lines, ended } = start('watch', '--json', '--recent', '2');
    expect(JSON.parse((await lines.next()).value)).toEqual(event('two'));
    expect(JSON.parse((await lines.next()).value)).toEqual(event('three'));
    node.emit(event('four'));
    expect(JSON.parse((await lines.next()).value)).toEqual(event('four'));
    child?.kill('SIGINT');
    expect(await ended).toBe(0);
  });

  it('flows watch prints what conntrack -E would, restricted by filters', async () => {
    const { lines, ended } = start('flows', 'watch', '--proto', 'tcp', '--mark', '7');
    await expect.poll(() => node.watchers.size, POLL).toBe(1);
    const flow = sampleFlow({ mark: 7 });
    node.tell({ kind: 'new', atMs: 0, flow: sampleFlow({ mark: 8 }) });
    node.tell({ kind: 'new', atMs: 0, flow }, { kind: 'destroy', atMs: 0, flow });
    node.tell({ kind: 'gap', atMs: 0, missed: 5 });
    expect((await lines.next()).value).toMatch(/^ {5}\[NEW\] tcp {6}6 .* mark=7 use=1$/);
    expect((await lines.next()).value).toMatch(/^ \[DESTROY\] tcp {6}6 .* mark=7 use=1$/);
    expect((await lines.next()).value).toMatch(/^ {5}\[GAP\] 5 changes are not shown/);
    child?.kill('SIGINT');
    expect(await ended).toBe(0);
  });
});
