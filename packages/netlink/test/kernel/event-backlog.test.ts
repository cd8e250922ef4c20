import {
  CommandBatch,
  CommandSocket,
  ConntrackAttribute,
  ConntrackEntry,
  EventListener,
  Protocol,
} from '@raftwall/netlink';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { l4, setTuples } from '../support/entries.ts';
import { TestRouter } from '../support/namespace.ts';

let net: TestRouter;
let commands: CommandSocket;
let listener: EventListener;

beforeEach(() => {
  net = new TestRouter();
  net.router.track();
  commands = new CommandSocket({ namespace: net.router.path });
});

afterEach(async () => {
  await listener.stop();
  commands.close();
  net.dispose();
});

/** @returns the source ports of the UDP events, and words for the rest */
function listen(options = {}) {
  const seen = [];
  listener = new EventListener(
    { namespace: net.router.path, inline: true, prefersTcp: true, ...options },
    {
      onBatch: (cursor) => {
        while (cursor.next())
          seen.push(
            cursor.entry.protocol === Protocol.tcp ? 'tcp' : cursor.entry.originalL4 >>> 16,
          );
      },
      onOverrun: (times) => seen.push(times > 0 ? 'overrun' : 'end of overrun'),
      onFailure: (error) => {
        throw error;
      },
      metrics: null,
    },
  );
  return seen;
}

const ports = (first, count) => Array.from({ length: count }, (_, at) => first + at);

/** It does not yield, so the events wait in the socket. */
function create(protocol, sourcePorts, [client, server] = ['10.9.0.1', '10.9.0.2']) {
  const [entry, batch] = [new ConntrackEntry(), new CommandBatch()];
  const { reply, status, timeout } = ConntrackAttribute;
  for (const port of sourcePorts) {
    setTuples(entry, [client, server, l4(port, 53)], [server, client, l4(53, port)]);
    Object.assign(entry, { protocol, attributes: reply | status | timeout });
    Object.assign(entry, { status: 0x0e, timeoutSeconds: 300 });
    batch.reset();
    batch.create(entry);
    expect(commands.execute(batch)[0]).toBe(0);
  }
}

it('TCP of both families overtakes a backlog of queries, which all follow in order', async () => {
  const seen = listen();
  create(Protocol.udp, ports(1, 3_000));
  create(Protocol.tcp, [1]);
  create(Protocol.tcp, [1], ['fd09::1', 'fd09::2']);
  await listener.barrier();
  expect(seen).toEqual(['tcp', 'tcp', ...ports(1, 3_000)]);
});

it('without a backlog the events keep their order', async () => {
  const seen = listen();
  create(Protocol.udp, [1]);
  create(Protocol.tcp, [1]);
  await listener.barrier();
  expect(seen).toEqual([1, 'tcp']);
});

it('a drain includes the backlog', () => {
  const seen = listen();
  create(Protocol.udp, ports(1, 1_000));
  expect(listener.poll()).toBe(false);
  listener.drain();
  expect(seen).toEqual(ports(1, 1_000));
});

it('the end of an overrun is reported after the backlog', async () => {
  const seen = listen({ receiveBufferBytes: 1024 * 1024 });
  create(Protocol.udp, ports(1, 1_000));
  listener.poll();
  create(Protocol.udp, ports(1_001, 5_000));
  await expect.poll(() => seen).toContain('end of overrun');
  await listener.barrier();
  expect(seen.at(-1)).toBe('end of overrun');
  expect(seen.filter(Number.isInteger)).toEqual(ports(1, seen.length - 2));
});
