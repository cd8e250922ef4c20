import { type FlowFields, FlowKeyProbe, type FlowRecord } from '@raftwall/flow-table';
import type { Capture } from '../capture/capture.ts';
import { FlowLookups } from '../capture/flow-lookups.ts';
import type { NodeContext } from '../dependencies.ts';
import type { Domain } from '../flows/domain.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { copyOfFlow, packFlows, unpackFlows } from '../flows/packed-flows.ts';
import { isHalfOpenTcp } from '../flows/tcp-tracking.ts';
import type { EarlyCopies } from '../inject/early-copies.ts';
import { isWitness } from '../log/cluster-state.ts';
import type { Kernel } from '../ports.ts';
import {
  encodePeerMessage,
  flowsPerMessageMax,
  type PeerMessage,
  PeerMessageKind,
} from './messages.ts';
import type { ReportIntake } from './report-intake.ts';

export interface StrayFlowsDependencies extends NodeContext {
  readonly kernel: Kernel;
  readonly domain: Domain;
  readonly capture: Capture;
  readonly earlyCopies: EarlyCopies;
  readonly intake: ReportIntake;
  /** Whether hosts may be sending to this firewall, because it has the VIPs or has just had them. */
  readonly hasStrays: () => boolean;
}

/** The hand-over after the next resync takes the flows beyond it. */
const waitingMax = 4_096;

/**
 * Sends the flows of a MASTER that is not active straight to all other firewalls. Several firewalls have the VIPs for a moment in a
 * takeover, and for longer in a split brain. The one that keeps them would reset the NAT connections that it lacks.
 */
export class StrayFlows {
  readonly #self: { readonly group: string; readonly node: string };
  readonly #dependencies: StrayFlowsDependencies;
  readonly #lookups: FlowLookups;
  readonly #probe = new FlowKeyProbe();
  readonly #found: FlowRecord[] = [];

  constructor(
    self: { readonly group: string; readonly node: string },
    dependencies: StrayFlowsDependencies,
  ) {
    this.#self = self;
    this.#dependencies = dependencies;
    this.#lookups = new FlowLookups(
      { flowsMax: 2 * waitingMax },
      {
        ...dependencies,
        onFound: (entry) => this.#found.push(copyOfFlow(entry)),
        onDone: () => this.flush(),
        onLostEvents: () => undefined,
      },
    );
  }

  /** A NEW or UPDATE that a packet has caused. It lacks attributes, so the entry is looked up. Call `flush` after the last. */
  onEvent(entry: FlowFields): void {
    const { domain, capture, hasStrays } = this.#dependencies;
    if (!this.#lookups.hasCapacity || !hasStrays()) return;
    if (!domain.contains(entry) || !capture.admission.isAdmitted(entry)) return;
    this.#lookups.add(this.#probe.set(entry), entry);
  }

  flush(): void {
    while (this.#found.length > 0) this.#send(this.#found.splice(0, flowsPerMessageMax));
    this.#lookups.run();
  }

  /** The active node takes them like a report. The others only create open flows. @throws {FlowCodecError} */
  receive(message: PeerMessage): void {
    const { state, table, capture, intake, earlyCopies } = this.#dependencies;
    const { epoch } = state.group(this.#self.group);
    // Its sender may have yet to apply the newest activation.
    if (message.epoch < epoch - 1) return;
    if (capture.running) {
      intake.receive({ ...message, epoch });
      return;
    }
    const isMissing = (flow: FlowFields): boolean =>
      !isHalfOpenTcp(flow) && !isClosingTcp(flow) && table.find(flow) < 0;
    earlyCopies.addStrays(unpackFlows(message.operations).filter(isMissing));
  }

  #send(flows: readonly FlowRecord[]): void {
    const { state, consensus, newId } = this.#dependencies;
    const { epoch } = state.group(this.#self.group);
    const message = { ...this.#self, id: newId(), epoch, operations: packFlows(flows) };
    const bytes = encodePeerMessage({ kind: PeerMessageKind.strays, ...message });
    for (const member of state.members()) {
      if (member.id !== this.#self.node && !isWitness(member))
        consensus.sendDirect?.(member.id, bytes);
    }
  }
}
