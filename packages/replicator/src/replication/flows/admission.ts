import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import { type Admit, type CaptureOptions, replicationDefaults } from '../../base/options.ts';
import { hasMark, ReplicationRules } from './replication-rules.ts';

const { seenReply, assured } = ConntrackStatus;

/** Their first packets come in pairs anyway, so an unanswered repetition does not show that the flow lasts. */
export const handshakeProtocols: ReadonlySet<number> = new Set([
  Protocol.tcp,
  Protocol.dccp,
  Protocol.sctp,
]);

export type AdmissionFilter = Pick<CaptureOptions, 'tcpStates' | 'marks'>;

/**
 * When a flow of the domain becomes worth replicating. Unlike the domain this looks at what changes in a flow's life: once
 * admitted it stays replicated to its end, whatever becomes of its state and mark.
 */
export class Admission {
  readonly rules: ReplicationRules;
  readonly #admit: Admit;
  #marks: CaptureOptions['marks'] = [];
  /** TCP states that admit; null for all. */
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

  /** Whether a flow that nobody answers is admitted once a later packet has shown that it lasts (rule K4). */
  get admitsUnreplied(): boolean {
    return this.#admit === 'replied';
  }

  /** Whether the flow passes the filter and has shown what it must have shown (rule K4). */
  isAdmitted(flow: FlowFields): boolean {
    if (this.isSync(flow)) return (flow.status & seenReply) !== 0;
    return this.#hasShown(flow) && this.passes(flow);
  }

  /** Whether a flow that nobody answers is admitted, now that a later packet has shown that it lasts. */
  isAdmittedOneWay(flow: FlowFields): boolean {
    return this.admitsUnreplied && !handshakeProtocols.has(flow.protocol) && this.passes(flow);
  }

  /** Such a flow is admitted with its first reply, whatever the status and TCP state that others need. */
  isSync(flow: FlowFields): boolean {
    return this.rules.hasSync && this.rules.of(flow).mode === 'sync' && this.#passesMarks(flow);
  }

  /** Whether the flow's state, mark and mode pass the filter; a TCP flow whose state is not told does not if states are named. */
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
