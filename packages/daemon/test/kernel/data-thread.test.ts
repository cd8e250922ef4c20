import { execFileSync, spawnSync } from 'node:child_process';
import {
  BatchTooLargeError,
  CommandBatch,
  CommandSocket,
  ConntrackEntry,
  NetlinkError,
} from '@raftwall/netlink';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { ThreadKernel } from '../../src/data-thread/thread-kernel.ts';
import { HostKernel } from '../../src/kernel/host-kernel.ts';
import { kernelIn, startThread } from '../support/test-thread.ts';

const name = `rwt${process.pid}`;
const namespace = `/run/netns/${name}`;
const inside = (script: string): string =>
  execFileSync('ip', ['netns', 'exec', name, 'bash', '-ec', script], { encoding: 'utf8' });
const onFailure = (error: Error): void => expect.fail(error.message);
let commands: CommandSocket;
let flows = 0;

beforeEach(() => {
  execFileSync('ip', ['netns', 'add', name]);
  inside('ip link set lo up; sysctl -qw net.netfilter.nf_conntrack_events=1');
  commands = new CommandSocket({ namespace });
});
afterEach(() => {
  commands.close();
  execFileSync('ip', ['netns', 'delete', name]);
});

function create(count: number, protocol = 17): void {
  const batch = new CommandBatch();
  const entry = Object.assign(new ConntrackEntry(), { family: 2, protocol });
  entry.originalSource[0] = 10;
  entry.replyDestination[0] = 10;
  while (batch.count < count) {
    entry.originalL4 = ++flows;
    entry.replyL4 = (flows << 16) >>> 0;
    batch.create(entry);
  }
  expect(commands.execute(batch)).toEqual(new Int32Array(count));
}

async function listen(options = kernelIn(namespace), onBatch = (): void => {}) {
  const kernel = new ThreadKernel(options, { onFailure, onListening: () => {} });
  onTestFinished(() => kernel.close());
  const kinds: number[] = [];
  const overruns: number[] = [];
  await kernel.listen({
    onEvents: (events) => {
      while (events.next()) kinds.push(events.kind);
      onBatch();
    },
    onOverrun: (times) => overruns.push(times),
    onExpectation: () => {},
    onMalformed: () => {},
  });
  return { kernel, kinds, overruns };
}

async function turns(): Promise<void> {
  for (let turn = 0; turn < 4; turn++) await new Promise(setImmediate);
}

it('reads the first event at once, and later ones after a pause unless it is hurried', async () => {
  const { kernel, kinds } = await listen({ ...kernelIn(namespace), pace: { paceMsMax: 100 } });
  // On a slow machine, the pause would end by itself between two steps.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  for (let round = 0; round < 2; round++) {
    create(1);
    await turns();
    expect(kinds).toHaveLength(1);
  }
  kernel.hurry();
  await turns();
  expect(kinds).toHaveLength(2);
});

it.each([
  ['it is no longer relaxed', (kernel: ThreadKernel) => kernel.relax('none')],
  ['it is hurried', (kernel: ThreadKernel) => kernel.hurry()],
  ['a reader asks', (kernel: ThreadKernel) => kernel.caughtUp()],
  ['100 ms are over', () => vi.advanceTimersByTime(50)],
])('a relaxed kernel gathers events until %s', async (_, act) => {
  const pace = { paceMsMin: 3, paceMsMax: 3 };
  const { kernel, kinds } = await listen({ ...kernelIn(namespace), pace });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  kernel.relax('all');
  for (let round = 0; round < 2; round++) {
    create(1);
    await turns();
  }
  vi.advanceTimersByTime(50);
  expect(kinds).toHaveLength(1);
  await act(kernel);
  await turns();
  expect(kinds).toHaveLength(2);
});

it('caughtUp reads a backlog over several turns, and resolves under a flood too', async () => {
  let isFlooding = false;
  const { kernel, kinds } = await listen(kernelIn(namespace), () => create(isFlooding ? 256 : 0));
  for (let batch = 0; batch < 4; batch++) create(250);
  const caughtUp = kernel.caughtUp();
  expect(kinds).toHaveLength(256);
  await caughtUp;
  expect(kinds).toHaveLength(1000);
  isFlooding = true;
  create(256);
  await kernel.caughtUp();
  isFlooding = false;
  expect(kinds.length).toBeLessThan(3000);
});

it.each([false, true])(
  'reports an overrun and its end, and reads on (drained: %s)',
  async (isDrained) => {
    const { kernel, kinds, overruns } = await listen({
      ...kernelIn(namespace),
      eventBufferBytes: 4096,
    });
    create(100);
    if (isDrained) await kernel.caughtUp();
    await expect.poll(() => overruns).toEqual([1, 0]);
    kinds.length = 0;
    create(1);
    await expect.poll(() => kinds).toEqual([1]);
  },
);

it('refuses a batch of more than 256 messages', () => {
  expect(() => create(257)).toThrow(BatchTooLargeError);
});

it("gets no event for the delete of the main thread's tracking probe", async () => {
  inside('iptables -A FORWARD -m conntrack --ctstate ESTABLISHED');
  const host = new HostKernel(kernelIn(namespace), { logger: { warn: () => {} } });
  onTestFinished(() => host.close());
  const { kernel, kinds } = await listen(host.threadOptions);
  expect((await host.hooks()).ipv4.tracks).toBe(true);
  await kernel.caughtUp();
  expect(kinds).toEqual([1]);
  expect(kernel.count()).toBe(0);
});

it('gives the engine events, and changes their filter', async () => {
  const { thread, seen } = await startThread(namespace);
  thread.post(['listen']);
  await thread.setEventFilter({ protocols: [6], ignorePrefixes: [], zones: [] });
  create(1, 17);
  create(1, 6);
  await expect.poll(() => seen.join(' ')).toBe('overrun,0 event,6');
});

it("has the main thread's time", async () => {
  const { thread, seen } = await startThread(namespace);
  const beforeMs = performance.now();
  thread.post(['now']);
  await expect.poll(() => seen, { interval: 1 }).toHaveLength(1);
  expect(seen[0]![1]).toBeGreaterThan(beforeMs);
  expect(seen[0]![1]).toBeLessThan(performance.now());
});

it('holds a packet until the engine releases it', async () => {
  const { thread, seen } = await startThread(namespace);
  inside(
    `iptables -A OUTPUT -p udp -j NFQUEUE --queue-num ${await thread.openQueue()}; echo > /dev/udp/127.0.0.1/9`,
  );
  const delivered = (): string => inside('nstat -asz UdpNoPorts').split(/\s+/)[2]!;
  await expect.poll(() => seen).toEqual([['held', 1]]);
  expect(delivered()).toBe('0');
  thread.post(['release', 1]);
  await expect.poll(delivered).toBe('1');
});

it("sends a small Buffer without Node.js's pool, in both directions", async () => {
  const { thread, seen } = await startThread(namespace);
  thread.post(['measure', Buffer.from([1, 2, 3])]);
  await expect.poll(() => seen).toEqual([['received', 3, Uint8Array.of(1, 2, 3)]]);
  expect(seen[0][2].buffer.byteLength).toBe(3);
});

it('passes on an error of the start', async () => {
  await expect(startThread(`${namespace}-missing`)).rejects.toThrow(NetlinkError);
});

it('reports an exception of the engine, and unbinds its queue', async () => {
  const { thread, seen } = await startThread(namespace);
  await thread.openQueue();
  thread.post(['listen', true]);
  await thread.ping();
  create(1);
  await expect.poll(() => seen).toEqual([['failed', 'broken engine']]);
  expect(inside('cat /proc/net/netfilter/nfnetlink_queue')).toBe('');
  await expect(thread.ping()).rejects.toThrow('has stopped');
});

it('does not wait for a thread that hangs', async () => {
  const { thread, seen } = await startThread(namespace);
  thread.post(['listen']);
  await thread.ping();
  const cell = new Int32Array(new SharedArrayBuffer(4));
  thread.post(['hang', cell]);
  create(200);
  await thread.stop();
  expect(Atomics.notify(cell, 0)).toBe(1);
  expect(seen.flat()).not.toContain('failed');
});

it('keeps the exit code of a process that exits while events wait', () => {
  const script = `
    import { execSync } from 'node:child_process';
    import { DataThread } from '${import.meta.dirname}/../../dist/data-thread/data-thread.js';
    const kernel = ${JSON.stringify({ ...kernelIn(namespace), passDestination: undefined })};
    const thread = await DataThread.start('${import.meta.dirname}/../support/test-engine.mjs', { kernel }, {});
    thread.post(['listen']);
    await thread.ping();
    thread.post(['hang', new Int32Array(new SharedArrayBuffer(4)), 500]);
    execSync('ip netns exec ${name} conntrack -I -p udp -s 10.0.0.1 -d 10.0.0.2 --sport 1 --dport 2 -t 9');
    process.exit(70);`;
  expect(spawnSync(process.execPath, ['--input-type=module', '-e', script]).status).toBe(70);
});
