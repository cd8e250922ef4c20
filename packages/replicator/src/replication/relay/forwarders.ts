import { countBy } from '../../base/metrics.ts';
import {
  encodePeerMessage,
  type PeerMessage,
  PeerMessageKind,
} from '../../cluster/calls/messages.ts';
import { WriteResult } from '../data-thread/messages/peer-message.ts';
import { packFlows } from '../flows/packed-flows.ts';
import type { GroupContext } from '../group-context.ts';
import { quietMsMax } from './forwarding.ts';

const intervalMs = 2_000;

type Context = Pick<
  GroupContext,
  'clock' | 'consensus' | 'counters' | 'group' | 'newId' | 'options' | 'state'
>;

/**
 * Tracks, on the active node of a traffic group, which standbys forward packets of the group too. Such a standby regularly sends the active
 * node a report without flows (`announce`).
 */
export class Forwarders {
  readonly members = new Set<string>();
  readonly #context: Context;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  #receivedAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Whether other firewalls forward flows of this group too. */
  get isShared(): boolean {
    return this.#context.clock.nowMs() - this.#receivedAtMs < quietMsMax;
  }

  /**
   * Reports to the active node that this standby forwards packets.
   *
   * @param result if a flow of this standby has just lost one of its tuples to another flow, the `WriteResult` of that conflict, which the
   * active node counts; otherwise 0
   */
  announce(result = 0): void {
    const { state, consensus, clock, newId, group, options } = this.#context;
    const { node, epoch } = state.group(group);
    if (result === 0 && clock.nowMs() - this.#sentAtMs < intervalMs) return;
    if (node === null || node === options.node) return;
    this.#sentAtMs = clock.nowMs();
    const report = {
      group,
      node: options.node,
      kind: PeerMessageKind.report,
      id: newId(),
      epoch,
      sequence: result,
    };
    consensus.sendDirect(node, encodePeerMessage({ ...report, operations: packFlows([]) }));
  }

  onReport({ node, sequence: result }: PeerMessage): void {
    const { clock, counters } = this.#context;
    this.#receivedAtMs = clock.nowMs();
    this.members.add(node);
    if (result > 0)
      countBy(counters.relayConflicts, result === WriteResult.replyInUse ? 'reply' : 'original');
  }
}
