import { bucketCount, noOwner } from '../src/cluster/log/steering-map.ts';
import { FrameKind, frameFields } from '../src/replication/steering/frames.ts';
import {
  type SteeringKernel,
  type SteeringLink,
  type SteeringRules,
  uncomparedGateways,
} from '../src/replication/steering/port.ts';
import { numberOf } from './site-plan.ts';
import type { World } from './world.ts';

const inboxMax = 200;

/** A firewall's two interfaces and its steering rules, which outlive its daemon. */
export class SimSteering implements SteeringKernel {
  readonly error = null;
  readonly gateways = uncomparedGateways;
  /** `silent`: it has a carrier, and passes nothing. */
  readonly states: ('up' | 'down' | 'silent')[] = ['up', 'up'];
  readonly #macs: readonly string[];
  readonly #world: World;
  readonly #segments: Map<string, SimSteering>;
  #inboxes: [string, Buffer][][] = [[], []];
  #rules: SteeringRules | null = null;
  #owners: number[] = [];
  #cancelLoad: (() => void) | null = null;

  /** @param segments all firewalls by MAC address */
  constructor(id: string, world: World, segments: Map<string, SimSteering>) {
    this.#macs = this.states.map((_, link) => `02:00:00:00:0${link}:0${numberOf(id)}`);
    this.#world = world;
    this.#segments = segments;
    for (const mac of this.#macs) segments.set(mac, this);
  }

  get links(): readonly SteeringLink[] {
    return this.#macs.map((mac, at) => ({
      name: `eth${at}`,
      mac,
      hasCarrier: this.states[at] !== 'down',
    }));
  }

  get isLinked(): boolean {
    return this.states.every((it) => it === 'up');
  }

  /** Where a packet of this bucket goes from here. */
  targetOf(bucket: number): SimSteering {
    const peer = this.#rules?.peers.find(({ slot }) => slot === this.#owners[bucket]);
    return peer ? this.#segments.get(peer.macs[0]!)! : this;
  }

  flush(): void {
    this.#rules = null;
  }

  onDaemonGone(): void {
    this.#cancelLoad?.();
    this.#cancelLoad = null;
  }

  /** For a daemon that starts. */
  open(): this {
    this.#inboxes = [[], []];
    return this;
  }

  poll(): void {}

  send(link: number, mac: string, frame: Buffer): void {
    const target = this.#segments.get(mac)!;
    if (this.states[link] === 'up' && target.states[link] === 'up')
      target.#arrive(link, this.#macs[link]!, frame);
  }

  sendToSelf(frame: Buffer): void {
    this.#arrive(0, '', frame);
  }

  receive(link: number, onFrame: (mac: string, frame: Buffer) => void): void {
    for (const [mac, frame] of this.#inboxes[link]!.splice(0)) onFrame(mac, frame);
  }

  ensure(rules: SteeringRules, owners: readonly number[]): boolean {
    if (JSON.stringify(rules) === JSON.stringify(this.#rules)) return true;
    this.#cancelLoad ??= this.#world.clock.setTimer(this.#world.random.between(10, 200), () => {
      [this.#rules, this.#owners, this.#cancelLoad] = [rules, [...owners], null];
    });
    return false;
  }

  /** The clients count as the outside, because the model has one server. */
  linkTo(address: Uint8Array): number {
    return Number(address[2] === 10);
  }

  bucketOf(address: Uint8Array): number {
    return bucketOfClient(address[3]!);
  }

  #arrive(link: number, from: string, frame: Buffer): void {
    const kind = frame.readUInt32BE();
    if (kind === FrameKind.assignment) {
      this.#owners[frame.readUInt32LE(frameFields.bucket[0])] =
        frame[frameFields.slot[0]] ?? noOwner;
    } else if (kind === FrameKind.probe && this.#rules !== null) {
      const answer = Buffer.from(frame);
      answer.writeUInt32BE(FrameKind.answer);
      for (const name of ['boot', 'layout'] as const)
        answer.writeUInt32BE(this.#rules[name], frameFields[name][0]);
      this.send(link, from, answer);
    } else if (this.#inboxes[link]!.length < inboxMax) this.#inboxes[link]!.push([from, frame]);
  }
}

export function bucketOfClient(client: number): number {
  return (37 * client) % bucketCount;
}
