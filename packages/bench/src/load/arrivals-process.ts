/**
 * Records when sessions reach a standby. Its arguments are `kernel` and the path of the network namespace, or `cache` and the path of
 * conntrackd's control socket.
 */
import { connect } from 'node:net';
import { setPriority } from 'node:os';
import { text } from 'node:stream/consumers';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import {
  ConntrackCursor,
  ConntrackStatus,
  CtGroup,
  eventFilter,
  NETLINK_NETFILTER,
  NetlinkSocket,
  SingleDatagram,
} from '@raftwall/netlink';
import { monotonicMs } from './clock.ts';
import { parseCreated } from './conntrackd-output.ts';
import { flowOf, scripts } from './packet-plan.ts';
import { type Arrival, cachePollMs } from './session-delays.ts';

/** The answer has the arrivals since the last request. */
export interface ArrivalsRequest {
  readonly kind: 'take';
}

export interface ArrivalsAnswer {
  readonly kind: 'take';
  readonly arrivals: readonly Arrival[];
}

/** The servers of all flows but the sessions. Their events never reach the socket. */
const otherServers = { bytes: Uint8Array.of(198, 19, 0, 0), bits: 17 };
/** What `conntrackd -s` sends. Starting that program for each poll would cost more than the daemon does. */
const statisticsRequest = new Uint8Array(Int32Array.of(21).buffer);
const arrivals: Arrival[] = [];

async function watchKernel(namespace: string): Promise<never> {
  const events = new NetlinkSocket({
    protocol: NETLINK_NETFILTER,
    namespace,
    receiveTimeoutMs: 20,
    receiveBufferBytes: 16 << 20,
    groups: [CtGroup.new, CtGroup.update],
    filter: eventFilter({
      ignorePortIds: [],
      protocols: [],
      ignorePrefixes: [otherServers],
      zones: [],
    }),
  });
  const bytes = new Uint8Array(new ArrayBuffer(4096));
  const datagram = new SingleDatagram();
  const cursor = new ConntrackCursor(datagram);
  for (;;) {
    datagram.of(bytes, events.receive(bytes));
    const atMs = monotonicMs();
    while (cursor.next()) {
      const { originalSource, originalL4, status } = cursor.entry;
      const isAnswered = (status & ConntrackStatus.seenReply) !== 0;
      if (isAnswered && (originalL4 & 0xffff) === scripts.session.port)
        arrivals.push({ number: flowOf(originalSource[3]!, originalL4 >>> 16), atMs });
    }
    await nextTurn();
  }
}

async function watchCache(controlSocket: string): Promise<never> {
  for (;;) {
    const socket = connect(controlSocket);
    socket.write(statisticsRequest);
    const number = parseCreated(await text(socket));
    arrivals.push({ number, atMs: monotonicMs() });
    await sleep(cachePollMs);
  }
}

// At a lower priority, this process would measure its own wait for a core.
setPriority(-20);
process.on('message', () => {
  process.send!({ kind: 'take', arrivals: arrivals.splice(0) } satisfies ArrivalsAnswer);
});
process.on('disconnect', () => process.exit());
const [place, path] = process.argv.slice(2) as [string, string];
await (place === 'cache' ? watchCache(path) : watchKernel(path));
