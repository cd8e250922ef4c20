/** Flows of one kind. */
export interface PacketLoad {
  readonly kind: keyof typeof scripts;
  readonly perSecond: number;
}

interface Loads {
  readonly loads: readonly PacketLoad[];
  readonly seconds: number;
}

/** Flows begin at random times. The answer follows their last packets. */
export interface RunRequest extends Loads {
  readonly kind: 'run';
}

/** Flows begin at even intervals, and each load numbers its own from 0. When the time is over, the members' link goes down. */
export interface BurstRequest extends Loads {
  readonly kind: 'burst';
  readonly memberDevice: string;
}

/** Like `run`, with sessions beside the connections. Long connections that are still open close during later steps. */
export interface StepRequest {
  readonly kind: 'step';
  readonly lifetime: Lifetime;
  readonly connectionsPerSecond: number;
  readonly sessionsPerSecond: number;
  readonly seconds: number;
}

/** 80 ms, or 1 to 10 s. */
export type Lifetime = 'short' | 'long';

/** A session of a step. Its times are those of `monotonicMs`. */
export interface SentSession {
  readonly flow: number;
  /** Its SYN's place among all that this source has sent, from 1. */
  readonly place: number;
  readonly synMs: number;
  synAckMs: number;
}

export interface SentStep {
  readonly sessions: readonly SentSession[];
  /** Connections, without the sessions. */
  readonly opened: number;
  readonly closed: number;
  /** How far the last packet was behind its schedule. */
  readonly lateMs: number;
}

export type PacketRequest = RunRequest | BurstRequest | StepRequest;

export type PacketAnswer =
  | { readonly kind: 'run'; readonly flows: number }
  | ({ readonly kind: 'step' } & SentStep)
  | {
      readonly kind: 'burst';
      readonly elapsedMs: number;
      /** The longest delay of a packet behind its schedule. */
      readonly lateMsMax: number;
      readonly cpuUs: number;
    };

/** One packet of a flow. Without `flags` it is UDP. */
export interface Step {
  readonly atMs: number;
  readonly isReply: boolean;
  readonly flags?: number;
  readonly sequence?: number;
  readonly acknowledged?: number;
}

/** Tun devices of the firewall, and the networks behind them (RFC 2544). */
export const sides = {
  clients: { device: 'bench0', prefix: '198.18.0.0/16' },
  servers: { device: 'bench1', prefix: '198.19.0.0/16' },
} as const;

/** Sessions have their servers in the upper half of the network, so that a socket filter can tell them from other flows. */
export const sessionServersOffset = 0x8000;

const [fin, syn, ack] = [0x01, 0x02, 0x10];
const handshake: readonly Step[] = [
  { atMs: 0, isReply: false, flags: syn, sequence: 1 },
  { atMs: 20, isReply: true, flags: syn | ack, sequence: 1, acknowledged: 2 },
  { atMs: 21, isReply: false, flags: ack, sequence: 2, acknowledged: 2 },
];
const close: readonly Step[] = [
  { atMs: 59, isReply: false, flags: fin | ack, sequence: 2, acknowledged: 2 },
  { atMs: 78, isReply: true, flags: ack, sequence: 2, acknowledged: 3 },
  { atMs: 79, isReply: true, flags: fin | ack, sequence: 2, acknowledged: 3 },
  { atMs: 80, isReply: false, flags: ack, sequence: 3, acknowledged: 3 },
];
const query: readonly Step[] = [
  { atMs: 0, isReply: false },
  { atMs: 20, isReply: true },
];

/** The packets that change a flow's entry. Data causes no event, so there is none. A `session` stays open. */
export const scripts = {
  short: { port: 443, steps: [...handshake, ...close] },
  session: { port: 22, steps: handshake },
  dns: { port: 53, steps: query },
} as const;

/** An ACK in each direction of an open session. */
export const exchange: readonly Step[] = [false, true].map((isReply) => ({
  atMs: 0,
  isReply,
  flags: ack,
  sequence: 2,
  acknowledged: 2,
}));

/** A long connection has the handshake of a short one, and these packets at the end of its life. */
export const lateClose: readonly Step[] = close.map((it) => ({
  ...it,
  atMs: it.atMs - close[0]!.atMs,
}));

const [clientHosts, clientPorts, firstClientPort] = [251, 50_000, 10_000];

/** The last byte of the client's address. */
export function clientHostOf(flow: number): number {
  return 1 + (flow % clientHosts);
}

export function clientPortOf(flow: number): number {
  return firstClientPort + (flow % clientPorts);
}

/** The lowest number of a flow with this client, or a negative one. */
export function flowOf(host: number, port: number): number {
  for (let flow = port - firstClientPort; flow < clientHosts * clientPorts; flow += clientPorts)
    if (clientHostOf(flow) === host) return flow;
  return -1;
}

/** The start times of a Poisson process, in milliseconds. */
export function arrivals(perSecond: number, seconds: number): number[] {
  const timesMs: number[] = [];
  const gapMs = (): number => (-1_000 * Math.log(1 - Math.random())) / perSecond;
  for (let atMs = gapMs(); atMs < 1_000 * seconds; atMs += gapMs()) timesMs.push(atMs);
  return timesMs;
}
