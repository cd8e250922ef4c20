/**
 * Plays both ends of TCP sessions through tun devices of the two hosts, and checks that each packet comes out at the other end.
 * Arguments: the NAT address, and the paths of the clients' and the servers' network namespaces.
 */
import { withNamespace } from '@raftwall/netlink';
import { monotonicMs, sleepSync } from './clock.ts';
import { attach, receive } from './devices.ts';
import { clientPortOf, exchange, type Step, scripts, sides } from './packet-plan.ts';
import { packetWriter, wordOf } from './packet-writer.ts';

export type SessionsRequest =
  /** They are numbered from 0. */
  | { readonly kind: 'open'; readonly sessions: number; readonly perSecond: number }
  /** Waits for an outage, and then until each of these sessions has passed. */
  | { readonly kind: 'recover'; readonly sample: readonly number[] };

export type SessionsAnswer =
  | { readonly kind: 'open' }
  /** The times of the first lost packet and of the last session's passing, by `monotonicMs`. */
  | { readonly kind: 'recover'; readonly lostAtMs: number; readonly passedAtMs: number }
  | { readonly kind: 'failed'; readonly message: string };

const retryMs = 1;
/** Shorter than any takeover, and longer than a wait for a core. */
const outageMsMin = 300;
const patienceMs = 30_000;
const [natTo, clientsPath, serversPath] = process.argv.slice(2) as [string, string, string];
const devices = {
  clients: withNamespace(clientsPath, () => attach(sides.clients.device)),
  servers: withNamespace(serversPath, () => attach(sides.servers.device)),
};
const send = packetWriter(devices, natTo);
const natAddress = wordOf(natTo);
const packet = Buffer.alloc(40);

/** Whether the packet has come out at the other end. A client's packet must have the NAT address there. */
function hasArrived(flow: number, { isReply, flags }: Step): boolean {
  while (receive(isReply ? devices.clients : devices.servers, packet)) {
    const isOfFlow = packet.readUInt16BE(isReply ? 22 : 20) === clientPortOf(flow);
    const hasNat = isReply || packet.readUInt32BE(12) === natAddress;
    if (isOfFlow && hasNat && packet[33] === flags) return true;
  }
  return false;
}

/** Repeats each packet until it has passed. @throws {Error} If one does not. */
function pass(flow: number, steps: readonly Step[]): void {
  const deadlineMs = performance.now() + patienceMs;
  for (const step of steps) {
    send(flow, scripts.session.port, step);
    while (!hasArrived(flow, step)) {
      if (performance.now() > deadlineMs) throw new Error(`Session ${flow} does not pass.`);
      sleepSync(retryMs);
      send(flow, scripts.session.port, step);
    }
  }
}

function open(sessions: number, perSecond: number): SessionsAnswer {
  const startMs = performance.now();
  for (let flow = 0; flow < sessions; flow += 1) {
    // In batches, which cost the daemons less.
    if (flow % 50 === 0) sleepSync(startMs + (1_000 * flow) / perSecond - performance.now());
    pass(flow, scripts.session.steps);
  }
  return { kind: 'open' };
}

/** Only one session is probed at a time, so that the probes take no core from the daemons. */
function recover(sample: readonly number[]): SessionsAnswer {
  for (const deadlineMs = performance.now() + patienceMs; performance.now() < deadlineMs; ) {
    const startMs = monotonicMs();
    pass(sample[0]!, exchange);
    if (monotonicMs() - startMs >= outageMsMin) {
      for (const flow of sample) pass(flow, exchange);
      return { kind: 'recover', lostAtMs: startMs, passedAtMs: monotonicMs() };
    }
    sleepSync(retryMs);
  }
  throw new Error('There was no outage.');
}

function answer(request: SessionsRequest): SessionsAnswer {
  try {
    return request.kind === 'open'
      ? open(request.sessions, request.perSecond)
      : recover(request.sample);
  } catch (error) {
    return { kind: 'failed', message: String(error) };
  }
}

process.on('message', (request: SessionsRequest) => process.send!(answer(request)));
process.on('disconnect', () => process.exit());
