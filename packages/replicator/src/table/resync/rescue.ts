import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import type { Domain } from '../../flows/domain.ts';
import { KeyMemory } from '../../flows/key-memory.ts';
import { copyOfFlow, packFlows, unpackFlows } from '../../flows/packed-flows.ts';
import { isClosedTcp } from '../../flows/tcp-tracking.ts';
import { CommandKind } from '../../log/command.ts';
import { isAgreed } from '../../log/feature-level.ts';
import type { NodeContext } from '../../log/node-context.ts';
import type { Questions } from '../../log/questions.ts';
import type { PathClient } from '../../path/path-client.ts';
import type { NodeKernel } from '../../ports.ts';
import { until } from '../../tasks.ts';
import type { Capture } from '../capture/capture.ts';
import type { Applier } from '../inject/applier.ts';
import type { DumpObserver } from './comparison-scope.ts';
import { FlowKeyList } from './flow-key-list.ts';

export interface RescueOptions {
  readonly node: string;
  readonly group: string;
  /** The most flows that are handed over after one demotion. */
  readonly flowsMax: number;
  readonly writesKernel: boolean;
}

export interface RescueDependencies extends NodeContext {
  readonly kernel: NodeKernel;
  readonly questions: Questions;
  readonly domain: Domain;
  readonly capture: Capture;
  readonly applier: Applier;
  readonly path: PathClient;
}

/** Flows in one question. */
const pageFlows = 250;
const deletedRemembered = 1 << 16;
/** A page is tried until it is taken, or its flows have expired. */
const retryMs = 500;
const catchUpMs = 1_000;

/**
 * Hands the flows that the log never had to the active node. A former MASTER has such flows from a time without a quorum, a split brain, or
 * the last moments before the VIPs moved. Most of them are pending records too, but those are limited in number and age.
 */
export class Rescue {
  readonly #options: RescueOptions;
  readonly #dependencies: RescueDependencies;
  readonly #probe = new FlowKeyProbe();
  /** Flows that the log deleted while this node was MASTER but not active: they are still in its kernel, and must not return. */
  readonly #deleted = new KeyMemory(deletedRemembered);
  /** This node has been MASTER since its kernel was last searched. */
  #wasMaster = false;
  #found: FlowKeyList | null = null;
  #isSending = false;
  #retryAtMs = 0;

  constructor(options: RescueOptions, dependencies: RescueDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    dependencies.questions.serve(this.#topic, (body) => this.#adopt(body));
  }

  /** Whether flows wait to be handed over. They look like stale ones, so no resync may clean this kernel meanwhile. */
  get isPending(): boolean {
    return this.#isSending || (this.#found?.count ?? 0) > 0;
  }

  /** This node may have the VIPs, whether or not keepalived has reported it. */
  onMaster(): void {
    this.#wasMaster = true;
    this.#found = null;
  }

  #add(flow: FlowFields): void {
    this.#found ??= new FlowKeyList(this.#options.flowsMax);
    this.#found.add(flow);
  }

  /** A flow is about to leave the table. */
  onFlowRemoved(flow: FlowFields): void {
    if (!this.#wasMaster || this.#dependencies.applier.mode === 'active') return;
    this.#deleted.remember(this.#probe.set(flow));
  }

  /** For a standby's resync: collects the flows that the table never had. null if there can be none. */
  observer(): DumpObserver | null {
    if (!this.#wasMaster) return null;
    const { table, domain, capture, logger } = this.#dependencies;
    let flows = 0;
    return {
      // An event during the dump does not prove that the flow has a pending record.
      onEntry: (entry) => {
        if (table.find(entry) >= 0 || isClosedTcp(entry) || !domain.contains(entry)) return;
        const isDeleted = this.#deleted.has(this.#probe.set(entry));
        if (isDeleted || !capture.admission.isAdmitted(entry)) return;
        flows += 1;
        this.#add(entry);
      },
      onEnd: () => {
        this.#wasMaster = false;
        this.#deleted.clear();
        if (flows > 0) logger.info({ flows }, 'handing over flows that only this node has');
        this.check();
      },
    };
  }

  /** Sends the next page when there is an active node to take it. */
  check(): void {
    const { state, consensus, clock, logger } = this.#dependencies;
    const found = this.#found;
    if (found === null || found.count === 0 || this.#isSending) return;
    const { node, released, promoted } = state.group(this.#options.group);
    if (released || !promoted || node === null || node === this.#options.node) return;
    if (!consensus.status().quorum || clock.nowMs() < this.#retryAtMs) return;
    if (!isAgreed(state, CommandKind.question)) {
      logger.warn({ flows: found.count }, 'flows that only this node has could not be handed over');
      this.#found = null;
      return;
    }
    this.#isSending = true;
    void this.#sendPage(found, node).then((isTaken) => {
      this.#isSending = false;
      if (isTaken) this.check();
      else this.#retryAtMs = clock.nowMs() + retryMs;
    });
  }

  get #topic(): string {
    return `adopt ${this.#options.group}`;
  }

  /** @returns whether the active node has taken the page; if not, its flows are back in the list */
  async #sendPage(found: FlowKeyList, active: string): Promise<boolean> {
    const { kernel, table, questions } = this.#dependencies;
    const keys = Array.from({ length: Math.min(pageFlows, found.count) }, () => new FlowRecord());
    for (const key of keys) found.takeInto(key);
    const send = async (): Promise<boolean> => {
      await this.#catchUp();
      const flows: FlowRecord[] = [];
      await kernel.lookup(keys, 'original', (_, entry) => {
        if (table.find(entry) < 0) flows.push(copyOfFlow(entry));
      });
      if (flows.length === 0) return true;
      const answers = await questions.ask([active], this.#topic, packFlows(flows));
      return answers.get(active)?.[0] === 1;
    };
    const isTaken = await send().catch(() => false);
    if (!isTaken) for (const key of keys) found.add(key);
    return isTaken;
  }

  /** A node that was cut off has yet to apply the deletes of flows that were closed elsewhere. */
  async #catchUp(): Promise<void> {
    const { consensus, clock, appliedIndex, applier } = this.#dependencies;
    const index = await consensus.readIndex();
    await until(clock, () => appliedIndex() >= index, { timeoutMs: catchUpMs });
    await applier.drained();
  }

  /** On the active node. An entry that its kernel has already is newer, unless it is a stray SYN. @returns one byte: 1 if this node is active */
  async #adopt(body: Uint8Array): Promise<Uint8Array> {
    const { kernel, table, capture, path } = this.#dependencies;
    if (!capture.running) return Uint8Array.of(0);
    const flows = unpackFlows(body).filter((flow) => table.find(flow) < 0);
    if (this.#options.writesKernel) path.post({ kind: 'adopt', operations: packFlows(flows) });
    await kernel.caughtUp();
    return Uint8Array.of(1);
  }
}
