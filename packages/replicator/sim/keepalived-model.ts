import type { VrrpPriority, VrrpState } from '../src/base/ports.ts';
import type { NetworkModel } from './paths/network-model.ts';
import type { SimProcess } from './sim-process.ts';
import type { World } from './world.ts';

/** The interval of the liveness script. */
export const scriptMs = 1_000;
const scriptFall = 3;
const trackFileAgeMsMax = 3_000;

/** What `raftwall keepalived-config` prints for an instance. */
export interface InstanceOptions {
  readonly name: string;
  /** Breaks ties, as the source address does. */
  readonly address: number;
  readonly priority: number;
  readonly advertMs: number;
  readonly weight: number;
  /** `weight 0 reverse` and `nopreempt`: the track file and the liveness script decide between FAULT and eligible. */
  readonly isGated: boolean;
}

/** The link on which one group's adverts are sent. */
export class VrrpSegment {
  readonly instances: VrrpInstance[] = [];
  /** The last one that sent gratuitous ARP. */
  announced: VrrpInstance | null = null;
}

/** A model of one VRRP instance of keepalived (RFC 5798), with raftwall's track file and liveness script. */
export class VrrpInstance {
  readonly options: InstanceOptions;
  state: VrrpState = 'STOP';
  hasVip = false;
  isLinkUp = true;
  /** Adverts neither leave nor arrive, and other traffic does. */
  isSplit = false;
  /** The ports that its adverts pass, where the site has a model of them. */
  network: NetworkModel | null = null;
  /** Negative while a check of the operator fails. */
  checkWeight = 0;
  trackValue: 0 | 1 | 2 = 0;
  renewedAtMs = Number.NEGATIVE_INFINITY;
  onVip: () => void = () => {};
  /** A line in the notify FIFO. */
  onState: () => void = () => {};
  readonly #segment: VrrpSegment;
  readonly #world: World;
  #process: SimProcess | null = null;
  #scriptFailures = 0;
  #ignored = { address: 0, atMs: 0 };
  #cancelTimer: () => void = () => {};

  constructor(options: InstanceOptions, segment: VrrpSegment, world: World) {
    this.options = options;
    this.#segment = segment;
    this.#world = world;
    segment.instances.push(this);
  }

  /** keepalived removes a VIP that it finds at its start. */
  start(process: SimProcess): void {
    this.#process = process;
    this.#scriptFailures = scriptFall;
    this.#enter('FAULT');
    this.#runScript(process);
  }

  /** At a graceful stop, a MASTER announces that it gives the VIP up. */
  stop(): void {
    if (this.state === 'MASTER') this.#send(0);
    this.#enter('STOP');
  }

  /** The machine is off. The package removes the track file at the next boot. */
  reset(): void {
    this.state = 'STOP';
    this.hasVip = false;
    this.trackValue = 0;
    this.renewedAtMs = Number.NEGATIVE_INFINITY;
  }

  setTrackValue(value: 0 | 1 | 2): void {
    this.trackValue = value;
    this.renewedAtMs = this.#world.nowMs;
    this.#process?.setTimer(1, () => this.#checkFault());
  }

  setLink(isUp: boolean): void {
    this.isLinkUp = isUp;
    this.#process?.setTimer(1, () => this.#checkFault());
  }

  /** keepalived notices it, and becomes BACKUP. */
  removeVip(): void {
    this.#setVip(false);
    this.#process?.setTimer(1, () => this.state === 'MASTER' && this.#enter('BACKUP'));
  }

  get readyPriority(): VrrpPriority | null {
    if (this.options.isGated) return null;
    const { priority, weight } = this.options;
    const ready = priority + 2 * weight;
    return { ready, weight, current: this.state === 'FAULT' ? 0 : ready + this.checkWeight };
  }

  /** Whether it has ignored the last advert of this MASTER, because that had a lower priority. */
  preempts(master: VrrpInstance): boolean {
    const { address, atMs } = this.#ignored;
    return address === master.options.address && this.#world.nowMs - atMs <= this.options.advertMs;
  }

  get #isAlive(): boolean {
    return this.#scriptFailures < scriptFall;
  }

  get #priority(): number {
    const { priority, isGated, weight } = this.options;
    if (isGated) return priority;
    return priority + this.checkWeight + weight * (this.trackValue + Number(this.#isAlive));
  }

  #runScript(process: SimProcess): void {
    const isFresh = Math.abs(this.#world.nowMs - this.renewedAtMs) < trackFileAgeMsMax;
    this.#scriptFailures = isFresh ? 0 : this.#scriptFailures + 1;
    this.#checkFault();
    process.setTimer(scriptMs, () => this.#runScript(process));
  }

  #checkFault(): void {
    const isDisqualified = this.options.isGated && (this.trackValue === 0 || !this.#isAlive);
    const isFault = isDisqualified || !this.isLinkUp;
    if (isFault === (this.state === 'FAULT')) return;
    if (isFault && this.state === 'MASTER') this.#send(0);
    this.#enter(isFault ? 'FAULT' : 'BACKUP');
  }

  #enter(state: VrrpState): void {
    this.state = state;
    this.#world.trace?.(this.options.name, `keepalived is ${state}`);
    this.#setVip(state === 'MASTER');
    this.#cancelTimer();
    if (state === 'MASTER') this.#advertise();
    else if (state === 'BACKUP') this.#expectAdvert(3);
    this.onState();
  }

  #setVip(hasVip: boolean): void {
    if (hasVip) this.#segment.announced = this;
    if (this.hasVip === hasVip) return;
    this.hasVip = hasVip;
    this.onVip();
  }

  #setTimer(delayMs: number, callback: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#process!.setTimer(delayMs, callback);
  }

  #expectAdvert(intervals: number): void {
    const { advertMs } = this.options;
    const skewMs = ((256 - this.#priority) * advertMs) / 256;
    const delayMs = intervals * advertMs + skewMs + this.#world.random.between(0, 1);
    this.#setTimer(delayMs, () => this.#enter('MASTER'));
  }

  #advertise(): void {
    this.#setTimer(this.options.advertMs, () => this.#advertise());
    this.#send(this.#priority);
  }

  #send(priority: number): void {
    if (!this.isLinkUp || this.isSplit) return;
    this.#world.clock.setTimer(0.3, () => {
      for (const other of this.#segment.instances) {
        if (other.network && !this.network?.reaches(other.network)) continue;
        const isReached = other !== this && other.isLinkUp && !other.isSplit;
        if (isReached && other.#process?.isRunning) other.#receive(priority, this.options.address);
      }
    });
  }

  #receive(priority: number, address: number): void {
    const own = this.#priority;
    if (this.state === 'BACKUP') {
      if (priority === 0) this.#expectAdvert(0);
      else if (priority >= own || this.options.isGated) this.#expectAdvert(3);
      else this.#ignored = { address, atMs: this.#world.nowMs };
    } else if (this.state === 'MASTER') {
      const loses = priority > own || (priority === own && address > this.options.address);
      if (loses) this.#enter('BACKUP');
      else {
        this.#segment.announced = this;
        this.#advertise();
      }
    }
  }
}
