import type { FlowFields } from '@raftwall/flow-table';
import { handshakeProtocols } from '../flows/admission.ts';
import { isReplied } from '../flows/tcp-tracking.ts';
import { FlowKeyList } from './flow-key-list.ts';

/** Limits the remembered flows. A key takes 20 to 50 bytes. */
const flowsMax = 65_536;

/**
 * The unreplied flows that may be one-way streams. Such a flow is replicated only once a further packet has passed, and that packet causes
 * no event. A resync without a dump would never notice, so it looks these flows up by their keys.
 */
export class UnansweredFlows {
  #keys = new FlowKeyList(flowsMax);

  /** false if there were more unreplied flows than `flowsMax`. Only a dump finds the others. */
  get isComplete(): boolean {
    return !this.#keys.wasCut;
  }

  note(entry: FlowFields): void {
    if (!isReplied(entry) && !handshakeProtocols.has(entry.protocol)) this.#keys.add(entry);
  }

  takeAll(): FlowKeyList {
    const keys = this.#keys;
    this.#keys = new FlowKeyList(flowsMax);
    return keys;
  }
}
