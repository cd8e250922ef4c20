import { closedListLevel } from '../../log/feature-level.ts';
import { copiedWindowMs, rareWindowMs } from '../../options.ts';
import { activeOf } from '../../role/state.ts';
import { pause, until } from '../../tasks.ts';
import type { AdministeredNode } from './administered-node.ts';
import type { PeerDocuments } from './peer-documents.ts';

/** The log index at which a member has committed the flows that its kernel had when it was asked. */
const documentName = 'committed-flows';
/** By then an active node has committed without being asked. */
const commitMs = rareWindowMs + copiedWindowMs;

/** The active nodes gather new flows for most of a second. This has them commit at once, for a reader of the table. */
export class NewestFlows {
  readonly #node: AdministeredNode;
  readonly #documents: PeerDocuments | undefined;

  constructor(node: AdministeredNode, documents: PeerDocuments | undefined) {
    this.#node = node;
    this.#documents = documents;
    documents?.serve((name) => (name === documentName ? this.#commit() : undefined));
  }

  /** @param isLocal whether the reader accepts older data, so that a slow cluster must not delay it much */
  async wait(isLocal: boolean): Promise<void> {
    const { parts, dependencies } = this.#node;
    if (!parts.consensus.status().quorum) return;
    const actives = new Set(dependencies.state.groups().flatMap((it) => activeOf(it) ?? []));
    const timeoutMs = isLocal ? copiedWindowMs : commitMs;
    await Promise.race([
      Promise.all([...actives].map((id) => this.#waitFor(id, timeoutMs))),
      pause(dependencies.clock, timeoutMs),
    ]);
  }

  async #waitFor(active: string, timeoutMs: number): Promise<void> {
    const { clock, state } = this.#node.dependencies;
    if (active === this.#node.options.node) return await this.#node.settle?.();
    const index = await this.#documents?.fetch(active, documentName, timeoutMs);
    if (index) {
      await until(clock, () => this.#node.appliedIndex >= Number(index), { timeoutMs, lookMs: 2 });
    } else if (state.featureLevel >= closedListLevel) {
      // Release 0.4.0 gathers as long, and does not know the request.
      await pause(clock, timeoutMs);
    }
  }

  async #commit(): Promise<string> {
    await this.#node.settle?.();
    return String(this.#node.appliedIndex);
  }
}
