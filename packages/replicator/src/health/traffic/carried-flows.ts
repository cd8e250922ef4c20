import { FlowAttribute, type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { ConntrackStatus, ConntrackTcpFlag, Protocol } from '@raftwall/netlink/constants';
import { KernelEventKind } from '../../base/ports.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { flowText } from '../../replication/flows/flow-text.ts';
import { KeyMemory } from '../../replication/flows/key-memory.ts';
import { isOffloaded } from '../../replication/flows/offload.ts';
import { isHalfOpenTcp, isOpenTcp } from '../../replication/flows/tcp-tracking.ts';
import type { EntryTimeouts } from '../../replication/kernel/entry-timeouts.ts';
import type { DumpObserver } from '../../replication/resync/scan.ts';
import { recentSeconds } from './packet-meter.ts';

/** What an entry shows of the packets that have passed its kernel. `either`: the direction is not known. */
export const Seen = { original: 1, reply: 2, either: 4, recently: 8 } as const;

/** A connection of which a standby forwards one direction only. */
export interface OneWayFlow {
  readonly isReply: boolean;
  readonly example: string;
}

export interface CarriedFlowsDependencies extends Pick<NodeContext, 'clock'> {
  readonly timeouts: EntryTimeouts;
  readonly isActive: () => boolean;
  /** Whether this is a standby, and packets pass it. */
  readonly isForwarding: () => boolean;
}

interface Suspect {
  readonly deadlineSeconds: number;
  /** How many dumps have found it renewed. */
  readonly renewals: number;
}

const { seenReply, assured } = ConntrackStatus;
const openingsRemembered = 131_072;
/** The default of `nf_conntrack_tcp_timeout_unacknowledged` and `_max_retrans`, which a kernel applies while it sees one direction. */
const shortSeconds = 300;
const roundingSeconds = 2;
const suspectsMax = 64;

/** Finds the flows of one traffic group whose packets pass this kernel. It reads the dumps that resyncs make anyway. */
export class CarriedFlows {
  readonly #dependencies: CarriedFlowsDependencies;
  readonly #probe = new FlowKeyProbe();
  /** The directions of the packets that opened a flow here; only with asymmetric paths. */
  readonly #openings: KeyMemory | null;
  #suspects = new Map<string, Suspect>();
  /** Replicated, established TCP connections with a recent packet. */
  tcpFlows = 0;
  oneWay: OneWayFlow | null = null;

  constructor(isAsymmetric: boolean, dependencies: CarriedFlowsDependencies) {
    this.#openings = isAsymmetric ? new KeyMemory(openingsRemembered) : null;
    this.#dependencies = dependencies;
  }

  /** An event that a packet has caused. On an asymmetric path, only these show which direction a kernel sees. */
  onEvent(kind: number, entry: FlowFields): void {
    const openings = this.#openings;
    if (openings === null || kind === KernelEventKind.destroy) return;
    const isFirstReply =
      entry.protocol === Protocol.tcp
        ? isHalfOpenTcp(entry)
        : (entry.status & (seenReply | assured)) === seenReply;
    if (kind === KernelEventKind.new) openings.remember(this.#probe.set(entry), Seen.original);
    else if (isFirstReply) {
      const probe = this.#probe.set(entry);
      openings.remember(probe, openings.recall(probe) | Seen.reply);
    }
  }

  /** @returns bits of `Seen` */
  seenIn(entry: FlowFields): number {
    const tracked = trackedDirections(entry);
    const directions = tracked || (this.#openings?.recall(this.#probe.set(entry)) ?? 0);
    if (!this.#isRenewed(entry, tracked !== 0)) return directions;
    return (directions || Seen.either) | Seen.recently;
  }

  /** A dump begins. @returns an observer that also passes the dump on to `other` */
  observe(other: DumpObserver | null): DumpObserver | null {
    const isForwarding = this.#dependencies.isForwarding();
    if (!isForwarding && !this.#dependencies.isActive()) {
      this.tcpFlows = 0;
      this.oneWay = null;
      return other;
    }
    const suspects = new Map<string, Suspect>();
    let tcpFlows = 0;
    let oneWay: OneWayFlow | null = null;
    return {
      onEntry: (entry, isInTable) => {
        other?.onEntry(entry, isInTable);
        const seen = isInTable && entry.protocol === Protocol.tcp ? this.seenIn(entry) : 0;
        if ((seen & Seen.recently) === 0) return;
        tcpFlows += 1;
        if (isForwarding) oneWay ??= this.#checkOneWay(entry, suspects);
      },
      onEnd: () => {
        other?.onEnd();
        this.tcpFlows = tcpFlows;
        this.oneWay = oneWay;
        this.#suspects = suspects;
      },
    };
  }

  /** A route may change between a packet and its acknowledgement, so a connection counts only while packets keep renewing it. */
  #checkOneWay(entry: FlowFields, suspects: Map<string, Suspect>): OneWayFlow | null {
    const directions = trackedDirections(entry);
    const isReply = directions === Seen.reply;
    if ((!isReply && directions !== Seen.original) || suspects.size >= suspectsMax) return null;
    const name = this.#probe.set(entry).text();
    const deadlineSeconds = this.#dependencies.clock.nowMs() / 1000 + entry.timeoutSeconds;
    const before = this.#suspects.get(name) ?? { deadlineSeconds, renewals: 0 };
    const isRenewed = Math.abs(deadlineSeconds - before.deadlineSeconds) > roundingSeconds;
    const suspect = isRenewed ? { deadlineSeconds, renewals: before.renewals + 1 } : before;
    suspects.set(name, suspect);
    return suspect.renewals >= 2 ? { isReply, example: flowText(entry) } : null;
  }

  /** Whether a recent packet has set the entry's timeout. */
  #isRenewed(entry: FlowFields, isTracked: boolean): boolean {
    const { timeouts, isForwarding } = this.#dependencies;
    if (isOffloaded(entry)) return true;
    // A packet replaces a standby's extended timeout by the protocol's own.
    if (entry.protocol !== Protocol.tcp) return isForwarding() && !timeouts.isExtended(entry);
    if (!isOpenTcp(entry)) return false;
    const wholeSeconds = timeouts.rearmedSeconds(entry);
    // Injection gives an entry the whole timeout too, but never the short one. The kernel applies that only if it is shorter.
    if (shortSeconds < wholeSeconds && isRenewedTo(entry, shortSeconds)) return true;
    return isTracked && isRenewedTo(entry, wholeSeconds);
  }
}

function isRenewedTo({ timeoutSeconds }: FlowFields, seconds: number): boolean {
  return timeoutSeconds <= seconds && timeoutSeconds >= seconds - recentSeconds;
}

/** Only packets within the window set these flags. A kernel that saw half of the handshake has no window. */
function trackedDirections({ attributes, tcpFlagsOriginal, tcpFlagsReply }: FlowFields): number {
  if ((attributes & FlowAttribute.tcp) === 0) return 0;
  const flags = ConntrackTcpFlag.maxAckSet | ConntrackTcpFlag.dataUnacknowledged;
  return (tcpFlagsOriginal & flags ? Seen.original : 0) | (tcpFlagsReply & flags ? Seen.reply : 0);
}
