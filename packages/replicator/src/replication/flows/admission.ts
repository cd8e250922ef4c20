import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import { type Admit, type CaptureOptions, replicationDefaults } from '../../base/options.ts';
import { hasMark, ReplicationRules } from './replication-rules.ts';

const { seenReply, assured } = ConntrackStatus;

/** The protocols that begin with a handshake. They retransmit an unanswered first packet, so a second packet does not show a one-way stream. */
export const handshakeProtocols: ReadonlySet<number> = new Set([
  Protocol.tcp,
  Protocol.dccp,
  Protocol.sctp,
]);

export type AdmissionFilter = Pick<CaptureOptions, 'tcpStates' | 'marks'>;

/**
 * Decides when replication begins for a flow that passes the replication filter (`Domain`). That moment is the flow's *admission*. Unlike
 * the filter, this class checks what changes during a flow's life: status, TCP state and mark. An admitted flow stays replicated until it
 * ends, even if those change again.
 */
export class Admission {
  readonly rules: ReplicationRules;
  readonly #admit: Admit;
  #marks: CaptureOptions['marks'] = [];
  /** The TCP states in which a flow is admitted; null for all. */
  #tcpStates: ReadonlySet<number> | null = null;

  constructor(
    options: Pick<CaptureOptions, 'admit' | 'tcpStates' | 'marks'>,
    rules = new ReplicationRules(replicationDefaults),
  ) {
    this.rules = rules;
    this.#admit = options.admit;
    this.setFilter(options);
  }

  setFilter(options: AdmissionFilter): void {
    this.#marks = options.marks;
    this.#tcpStates = options.tcpStates.length === 0 ? null : new Set(options.tcpStates);
  }

  /** Whether an unreplied flow is admitted once a later packet shows that it is a one-way stream, and not part of a flood (rule K4). */
  get admitsUnreplied(): boolean {
    return this.#admit === 'replied';
  }

  /** Whether the flow is to be replicated now: it `passes`, and has the status that `admit` requires, by default a reply (rule K4). */
  isAdmitted(flow: FlowFields): boolean {
    if (this.isSync(flow)) return (flow.status & seenReply) !== 0;
    return this.#hasShown(flow) && this.passes(flow);
  }

  /** Whether this unreplied flow may be admitted as a one-way stream. The caller checks that it has had a later packet. */
  isAdmittedOneWay(flow: FlowFields): boolean {
    return this.admitsUnreplied && !handshakeProtocols.has(flow.protocol) && this.passes(flow);
  }

  /**
   * Whether the flow is in the mode `sync`. It is then admitted at its first reply, whatever `admit` and `tcpStates` require of other
   * flows.
   */
  isSync(flow: FlowFields): boolean {
    return this.rules.hasSync && this.rules.of(flow).mode === 'sync' && this.#passesMarks(flow);
  }

  /**
   * Whether the flow's TCP state, mark and replication mode allow its admission. If states are configured, a TCP flow with an unknown state
   * fails.
   */
  passes(flow: FlowFields): boolean {
    if (this.#tcpStates !== null && flow.protocol === Protocol.tcp) {
      const isTold = (flow.attributes & FlowAttribute.tcp) !== 0;
      if (!isTold || !this.#tcpStates.has(flow.tcpState)) return false;
    }
    return this.#passesMarks(flow) && this.rules.of(flow).mode !== 'none';
  }

  #passesMarks(flow: FlowFields): boolean {
    return this.#marks.length === 0 || hasMark(flow, this.#marks);
  }

  #hasShown(flow: FlowFields): boolean {
    switch (this.#admit) {
      case 'all':
        return true;
      case 'assured':
        return (flow.status & assured) !== 0;
      case 'replied':
        return (flow.status & seenReply) !== 0;
    }
  }
}
