import type { Activity } from '../../base/ports.ts';
import { policyOf } from '../../cluster/role/modes/policies.ts';
import type { GroupContext } from '../group-context.ts';

interface Context
  extends Pick<GroupContext, 'clock' | 'group' | 'kernel' | 'options' | 'steering'> {
  readonly activity: Activity;
  /** Whether this node is MASTER of another traffic group. The kernel's count of forwarded packets then includes that group's packets. */
  readonly isMasterBeside: (group: string) => boolean;
  readonly forwarders: { readonly isShared: boolean };
}

/**
 * A standby counts as forwarding for this long after its last packet. That is longer than `nf_conntrack_tcp_timeout_unacknowledged`, so it
 * outlasts every timeout that packets can shorten.
 */
export const quietMsMax = 600_000;
/** After a failover, hosts still send to the former MASTER for this long. Those packets do not make it a forwarding standby. */
export const latePacketsMs = 2_000;
const countAgeMs = 250;

/** Detects whether packets of a traffic group pass this firewall although its node is not the active one. */
export class Forwarding {
  readonly #context: Context;
  readonly #isAsymmetric: boolean;
  readonly #movesVips: boolean;
  #packets: number | undefined;
  #countedAtMs = Number.NEGATIVE_INFINITY;
  #packetAtMs = Number.NEGATIVE_INFINITY;
  #latePacketsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(context: Context) {
    this.#context = context;
    this.#isAsymmetric = context.options.replication?.asymmetric ?? false;
    this.#movesVips = policyOf(context.options.vrrpMode).movesVips;
    // Connections may have opened through this firewall while the daemon was down, and be idle now. The count starts at 0, so that any
    // packet that the kernel has ever forwarded makes the first check report forwarding.
    if (!this.#movesVips) this.#packets = 0;
  }

  get isOn(): boolean {
    this.check();
    return this.#isAsymmetric || this.#context.steering() !== null || this.#hasPackets;
  }

  /** Whether, as of the last `check`, packets pass this firewall while their replies may pass another. */
  get isOnAsymmetricPath(): boolean {
    return this.#isAsymmetric && this.#hasPackets;
  }

  get #hasPackets(): boolean {
    return this.#context.clock.nowMs() - this.#packetAtMs < quietMsMax;
  }

  /** Packets of an established flow cause no event, so the kernel's count of forwarded packets is read as well. */
  check(): void {
    const { kernel, clock, activity, group, isMasterBeside, forwarders } = this.#context;
    const nowMs = clock.nowMs();
    if (this.#movesVips && activity.mastering) {
      this.#packets = undefined;
      // If standbys forward too, the traffic does not follow the VIPs, and this firewall will still forward after they leave. So it counts
      // as having just had a packet.
      this.#packetAtMs =
        forwarders.isShared && !this.#isAsymmetric ? nowMs : Number.NEGATIVE_INFINITY;
      this.#latePacketsUntilMs = nowMs + latePacketsMs;
    }
    if (nowMs < this.#latePacketsUntilMs || nowMs - this.#countedAtMs < countAgeMs) return;
    const before = this.#packets;
    this.#packets = isMasterBeside(group) ? undefined : kernel.forwardedPackets();
    this.#countedAtMs = nowMs;
    if (before !== undefined && (this.#packets ?? before) !== before) this.notePacket();
  }

  /** Notes that a packet has passed this kernel. @returns whether it is the first for at least `quietMsMax` */
  notePacket(): boolean {
    const nowMs = this.#context.clock.nowMs();
    if (nowMs < this.#latePacketsUntilMs) return false;
    const isFirst = nowMs - this.#packetAtMs >= quietMsMax;
    this.#packetAtMs = nowMs;
    return isFirst;
  }
}
