import type { Clock, KernelView } from '../../base/ports.ts';
import { latePacketsMs } from '../../replication/relay/forwarding.ts';

export interface PacketMeterDependencies {
  readonly kernel: KernelView;
  readonly clock: Clock;
  /** Whether this firewall has VIPs, whose traffic leaves with them. */
  readonly hasVips: () => boolean;
  /** After a boot, or while all firewalls are in FAULT, the neighbours send to the last MASTER until a new one has announced the VIPs. */
  readonly awaitsMaster: () => boolean;
}

/** A firewall counts as carrying traffic, and a connection as carried, for so long after a packet. */
export const recentSeconds = 30;
const intervalMs = 2_000;

/** Measures the packets that this kernel forwards. The packets of a former MASTER's VIPs do not count. */
export class PacketMeter {
  readonly #dependencies: PacketMeterDependencies;
  #packets: number | undefined;
  #countedAtMs = Number.NEGATIVE_INFINITY;
  #packetAtMs = Number.NEGATIVE_INFINITY;
  #latePacketsUntilMs = Number.NEGATIVE_INFINITY;
  #hadVips = false;
  #rate = 0;
  /** The last count has ended a whole interval. */
  #hasRate = false;

  constructor(dependencies: PacketMeterDependencies) {
    this.#dependencies = dependencies;
  }

  get #hasLostVips(): boolean {
    return this.#hadVips && !this.#dependencies.hasVips();
  }

  get forwards(): boolean {
    if (this.#hasLostVips) return false;
    return this.#dependencies.clock.nowMs() - this.#packetAtMs < 1000 * recentSeconds;
  }

  /** No packet has passed lately, not even since the last count. */
  get isIdle(): boolean {
    const wasIdle = this.#hasRate && !this.forwards;
    return wasIdle && this.#packets === this.#dependencies.kernel.forwardedPackets();
  }

  /** Whether a sample of this length, just taken, would have had no packet. */
  wasQuietFor(ms: number): boolean {
    const hasPaused = this.#dependencies.clock.nowMs() - this.#packetAtMs >= ms;
    const hasNoNewPacket = this.#packets === this.#dependencies.kernel.forwardedPackets();
    return this.#hasRate && hasPaused && hasNoNewPacket;
  }

  get packetsPerSecond(): number {
    return this.#rate;
  }

  check(): void {
    const { kernel, clock, hasVips, awaitsMaster } = this.#dependencies;
    const nowMs = clock.nowMs();
    if (this.#hasLostVips || awaitsMaster()) {
      this.#packets = undefined;
      this.#packetAtMs = Number.NEGATIVE_INFINITY;
      this.#latePacketsUntilMs = nowMs + latePacketsMs;
      this.#rate = 0;
    }
    this.#hadVips = hasVips();
    const elapsedMs = nowMs - this.#countedAtMs;
    if (elapsedMs < intervalMs || nowMs < this.#latePacketsUntilMs) return;
    const packets = kernel.forwardedPackets();
    const added = Math.max(0, packets - (this.#packets ?? packets));
    this.#hasRate = this.#packets !== undefined;
    this.#packets = packets;
    this.#countedAtMs = nowMs;
    this.#rate = Math.ceil((1000 * added) / elapsedMs);
    if (added > 0) this.#packetAtMs = nowMs;
  }
}
