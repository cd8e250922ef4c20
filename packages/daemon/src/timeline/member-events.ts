import { pluralText } from '@raftwall/admin-api/client';
import type { Admin, NodeEvent, Replicator, SettingsRevision, Witness } from '@raftwall/replicator';
import { actionEvent, authorText } from './action-events.ts';
import type { EventStore } from './event-store.ts';
import { FailoverEvents } from './failover-events.ts';

/** Records what the replicator and the log show: failovers, restores, deletes, members and settings. */
export class MemberEvents {
  readonly #store: EventStore;
  readonly #member: Replicator | Witness;
  readonly #failovers: FailoverEvents;
  #activations: unknown = null;
  #revision: SettingsRevision | undefined;

  /** Call it before the member starts. */
  constructor(store: EventStore, member: Replicator | Witness) {
    this.#store = store;
    this.#member = member;
    this.#failovers = new FailoverEvents(store, member.options.groups.length > 1);
    member.events.onEvent((event) => this.#onEvent(event));
    member.events.onAction((action) => store.add(actionEvent(action, store.node)));
  }

  /** Call it after each check of the health. While nothing changes, it only compares some references. */
  check(admin: Pick<Admin, 'failovers'>): void {
    const { dependencies, parts } = this.#member;
    const { decided } = dependencies.state.activations;
    const { unlogged, uncommitted } = parts.promotionTimes;
    const hasOwn = unlogged.length + uncommitted.size > 0;
    if (decided !== this.#activations || hasOwn || this.#failovers.isWaiting)
      this.#failovers.check(admin.failovers());
    this.#activations = decided;
    this.#checkSettings();
  }

  #onEvent({ kind, message, details }: NodeEvent): void {
    const { isCaughtUp, parts } = this.#member;
    if (kind === 'activation' && isCaughtUp && 'index' in details)
      this.#failovers.noteActivation(Number(details['index']));
    // Only the leader sees the change when it is made. A follower may replay it much later.
    if (kind === 'members' && parts.consensus.status().role === 'leader')
      this.#store.add({ kind, message: `The member ${message}.`, details });
    if (kind !== 'restore' || details['outcome'] === 'not-needed') return;
    if (details['outcome'] !== 'restored')
      this.#store.add({ kind, severity: 'warning', message, details });
    else
      this.#store.add({
        kind,
        message: `${this.#store.node} restored ${pluralText(Number(details['flows']), 'flow')} from its disk.`,
        details,
      });
  }

  #checkSettings(): void {
    const { settings } = this.#member.dependencies.state;
    if (settings.at(-1) === this.#revision) return;
    this.#revision = settings.at(-1);
    for (const [at, { revision, atMs, by, summary, rules }] of settings.entries()) {
      const subject = rules === settings[at - 1]?.rules ? 'cluster settings' : 'rules';
      const [, author = by, node = this.#store.node] = /^(.*) on (\S+)$/.exec(by) ?? [];
      this.#store.add({
        kind: 'settings',
        topic: 'revision',
        id: `revision ${revision} ${atMs}`,
        isCopy: node !== this.#store.node,
        node,
        atMs,
        message: `${authorText(author)} changed the ${subject} to revision ${revision} (${summary}).`,
        details: { revision, by: author },
      });
    }
  }
}
