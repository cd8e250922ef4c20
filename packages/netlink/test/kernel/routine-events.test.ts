import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { ConntrackKind, EventListener } from '@raftwall/netlink';
import { TcpState } from '@raftwall/netlink/constants';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { TestRouter } from '../support/namespace.ts';

let net: TestRouter;
let listener: EventListener;
let events: { kind: number; tcpState: number }[];

beforeAll(async () => {
  net = new TestRouter();
  net.router.track();
  await Promise.all([
    net.server.serve('udp-serve', 'udp4', '7000'),
    net.server.serve('tcp-serve', '::', '7001'),
  ]);
});

afterAll(() => net.dispose());

// The clock stands still, so only an event can cause a read.
beforeEach(async () => {
  net.router.run('conntrack -F');
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  events = [];
  listener = new EventListener(
    { namespace: net.router.path, inline: true, paceMsMin: 2, paceMsMax: 2 },
    {
      onBatch: (cursor) => {
        while (cursor.next()) events.push({ kind: cursor.kind, tcpState: cursor.entry.tcpState });
      },
      onOverrun: () => expect.fail('an overrun'),
      onFailure: (error) => expect.fail(error.message),
      metrics: null,
    },
  );
  listener.relax('routine');
  await send(9);
  // The first event after a silence does not wait.
  expect(await taken()).toHaveLength(1);
});

afterEach(async () => {
  await listener.stop();
  vi.useRealTimers();
});

function inClient(script: string) {
  const child = spawn('ip', ['netns', 'exec', net.client.name, 'bash', '-ec', script]);
  onTestFinished(() => void child.kill());
  return child;
}

const send = (port: number) => once(inClient(`echo a >/dev/udp/10.2.0.2/${port}`), 'exit');

async function taken() {
  await sleep(50);
  vi.advanceTimersByTime(10);
  return events.splice(0);
}

async function untilKernel(holds: (rows: string) => boolean): Promise<void> {
  const rows = () => [...net.router.conntrackRows(), ...net.router.conntrackRows('ipv6')].join();
  while (!holds(rows())) await sleep(20);
}

it.each(['10.2.0.2', 'fd02::2'])(
  'a handshake with %s is read at once, and its close later',
  async (host) => {
    const client = inClient(`exec 3<>/dev/tcp/${host}/7001; cat`);
    await untilKernel((rows) => rows.includes('ESTABLISHED'));
    const { synSent, synReceived, established, finWait } = TcpState;
    expect((await taken()).map((it) => it.tcpState)).toEqual([synSent, synReceived, established]);

    client.stdin.end();
    await untilKernel((rows) => /TIME_WAIT|CLOSE /.test(rows));
    expect(await taken()).toEqual([]);
    vi.advanceTimersByTime(100);
    expect(events[0]).toEqual({ kind: ConntrackKind.update, tcpState: finWait });
  },
);

it('a new flow waits until any flow gets its first reply', async () => {
  await send(10);
  expect(await taken()).toEqual([]);
  await send(7000);
  await untilKernel((rows) => /dport=7000 src/.test(rows));
  const kinds = (await taken()).map((it) => it.kind);
  expect(kinds).toEqual([ConntrackKind.new, ConntrackKind.new, ConntrackKind.update]);
});

it("an expiry waits, and a program's delete does not", async () => {
  net.router.run('conntrack -I -p udp -s 10.0.0.1 -d 10.0.0.2 --sport 1 --dport 2 -t 1');
  expect(await taken()).toHaveLength(1);
  await untilKernel((rows) => !rows.includes('10.0.0.1'));
  expect(await taken()).toEqual([]);
  net.router.run('conntrack -D -p udp --dport 9');
  const kinds = (await taken()).map((it) => it.kind);
  expect(kinds).toEqual([ConntrackKind.destroy, ConntrackKind.destroy]);
});

it.each([
  ['it is hurried', () => listener.hurry()],
  ['it is no longer relaxed', () => listener.relax('none')],
])('no event waits once %s', async (_, act) => {
  await send(10);
  act();
  expect(await taken()).toHaveLength(1);
  await send(11);
  expect(await taken()).toHaveLength(1);
});

it('still wakes up after a flood has filled the wake-up socket', async () => {
  const insert = (port) =>
    `conntrack -I -p udp -s 10.0.0.1 -d 10.0.0.2 --sport ${port} --dport 2 -t 60`;
  for (let port = 1; port <= 40; port += 1) net.router.run(insert(port));
  expect(await taken()).toHaveLength(40);
  net.router.run(insert(41));
  expect(await taken()).toHaveLength(1);
});
