import type { SettingsResult } from '@raftwall/admin-api';
import {
  type AdminPort,
  RefusalError,
  type SettingsRevision,
  type SharedLog,
} from '@raftwall/replicator';
import type { Sections } from '../config/settings.ts';
import type { Ruleset } from '../managed-rules/ruleset.ts';

export interface RevisionLogDependencies {
  readonly node: Pick<AdminPort, 'status' | 'barrier'>;
  readonly log: SharedLog;
  readonly history: () => readonly SettingsRevision[];
  /** Puts the newest revision in force on this member. @returns why it is not */
  readonly follow: () => Promise<string | null>;
}

export interface NewRevision {
  readonly by: string;
  readonly summary: string;
  readonly sections: Sections;
  readonly ruleset: Ruleset | null;
}

const requestsMax = 4;
const followTopic = 'settings-follow';

/** The history of the cluster settings, which changes of sections and of the rules share. */
export class RevisionLog {
  readonly history: () => readonly SettingsRevision[];
  readonly #dependencies: RevisionLogDependencies;
  #requests = 0;

  constructor(dependencies: RevisionLogDependencies) {
    this.#dependencies = dependencies;
    this.history = dependencies.history;
    dependencies.log.serve(followTopic, dependencies.follow);
  }

  /** All members, before a change has reached them. */
  get members(): SettingsResult['members'] {
    const { members } = this.#dependencies.node.status();
    const sorted = members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
    return sorted.map(({ id, reachable }) => ({ id, reachable, error: null }));
  }

  get node(): string {
    return this.#dependencies.node.status().node;
  }

  /** The members that are no witnesses, reachable or not. */
  get firewalls(): string[] {
    return this.#dependencies.node.status().members.flatMap((it) => (it.witness ? [] : it.id));
  }

  /** The steps of a change of the rules differ between releases. @throws {RefusalError} During a rolling upgrade. */
  requireOneRelease(): void {
    const { members } = this.#dependencies.node.status();
    const known = members.filter(({ version }) => version !== null);
    if (new Set(known.map(({ version }) => version!.split('.', 2).join())).size <= 1) return;
    const versions = known.map(({ id, version }) => `${id} runs ${version}`).join(', ');
    throw new RefusalError(
      'unsupported',
      `the rules cannot be changed until all members run the same release: ${versions}`,
    );
  }

  /** A requester of the API, as the history names it. */
  authorOf(requester: string): string {
    return `${requester} on ${this.node}`;
  }

  /** Each request makes work for all members, which the API's time budget does not see. */
  async limited<Result>(request: () => Promise<Result>): Promise<Result> {
    if (this.#requests >= requestsMax)
      throw new RefusalError(
        'busy',
        `this node is checking ${requestsMax} other changes of the cluster settings`,
      );
    this.#requests += 1;
    try {
      return await request();
    } finally {
      this.#requests -= 1;
    }
  }

  /** @throws {RefusalError} Without a quorum. */
  async newest(): Promise<SettingsRevision | undefined> {
    await this.#dependencies.node.barrier().catch(() => {
      throw new RefusalError(
        'no-quorum',
        'cluster settings and rules cannot be checked or changed without a quorum',
      );
    });
    return this.history().at(-1);
  }

  /** Commits the revision after `base`. @returns its number */
  async append(
    base: SettingsRevision | undefined,
    { by, summary, sections, ruleset }: NewRevision,
  ): Promise<number> {
    const { log } = this.#dependencies;
    const revision = (base?.revision ?? 0) + 1;
    const isFirst = await log.commitSettings({
      revision,
      atMs: Date.now(),
      by,
      summary,
      sections: JSON.stringify(sections),
      ...(ruleset && { rules: JSON.stringify(ruleset) }),
    });
    if (!isFirst)
      throw new RefusalError(
        'busy',
        'another change of the cluster settings came first, so this one was not made',
      );
    return revision;
  }

  /** Waits until the reachable members run the newest revision. @returns their errors; one that did not answer is missing */
  followed(members: SettingsResult['members']): Promise<ReadonlyMap<string, string | null>> {
    const reachable = members.flatMap((it) => (it.reachable ? it.id : []));
    return this.#dependencies.log
      .ask<string | null>(reachable, followTopic, null)
      .catch(() => new Map());
  }
}
