import type { Activity, Clock, KernelView } from '../../ports.ts';

export interface ForwardingOptions {
  readonly isAsymmetric: boolean;
  readonly isSteered: () => boolean;
  /** Whether the traffic leaves a node that stops being MASTER. */
  readonly movesVips: boolean;
}

export interface ForwardingDependencies {
  readonly kernel: KernelView;
  readonly clock: Clock;
  readonly activity: Activity;
  /** Whether this node is MASTER of another group, whose packets the kernel counts too. */
  readonly carriesOtherGroup: () => boolean;
  /** Whether standbys have reported that they forward. */
  readonly isShared: () => boolean;
}

/** Longer than `nf_conntrack_tcp_timeout_unacknowledged`, so that it outlasts every timeout that packets can shorten. */
export const quietMsMax = 600_000;
/** Hosts still send to a former MASTER for so long. */
export const strayMs = 2_000;
const countAgeMs = 250;

/** Whether packets of a group pass this kernel although it is not the active node's. */
export class Forwarding {
  readonly #options: ForwardingOptions;
  readonly #dependencies: ForwardingDependencies;
  #packets: number | undefined;
  #countedAtMs = Number.NEGATIVE_INFINITY;
  #packetAtMs = Number.NEGATIVE_INFINITY;
  #strayUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: ForwardingOptions, dependencies: ForwardingDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    // Connections may have opened while the daemon was down, and be idle now.
    if (!options.movesVips) this.#packets = 0;
  }

  get isOn(): boolean {
    this.check();
    return this.#options.isAsymmetric || this.#options.isSteered() || this.#hasPackets;
  }

  /** As of the last check, packets pass here whose replies may pass another firewall. */
  get isOnAsymmetricPath(): boolean {
    return this.#options.isAsymmetric && this.#hasPackets;
  }

  get #hasPackets(): boolean {
    return this.#dependencies.clock.nowMs() - this.#packetAtMs < quietMsMax;
  }

  /** Packets of an established flow cause no event, so the kernel's count of forwarded packets is read as well. */
  check(): void {
    const { kernel, clock, activity, carriesOtherGroup, isShared } = this.#dependencies;
    const nowMs = clock.nowMs();
    if (this.#options.movesVips && activity.mastering) {
      this.#packets = undefined;
      // Where standbys forward, this firewall keeps its traffic when the VIPs leave.
      this.#packetAtMs =
        isShared() && !this.#options.isAsymmetric ? nowMs : Number.NEGATIVE_INFINITY;
      this.#strayUntilMs = nowMs + strayMs;
    }
    if (nowMs < this.#strayUntilMs || nowMs - this.#countedAtMs < countAgeMs) return;
    const before = this.#packets;
    this.#packets = carriesOtherGroup() ? undefined : kernel.forwardedPackets?.();
    this.#countedAtMs = nowMs;
    if (before !== undefined && (this.#packets ?? before) !== before) this.notePacket();
  }

  /** @returns whether it is the first for a long time */
  notePacket(): boolean {
    const nowMs = this.#dependencies.clock.nowMs();
    if (nowMs < this.#strayUntilMs) return false;
    const isFirst = nowMs - this.#packetAtMs >= quietMsMax;
    this.#packetAtMs = nowMs;
    return isFirst;
  }
}
