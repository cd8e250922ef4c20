import {
  type PeerCalls,
  RefusalError,
  type StoppedSessions,
  type Topic,
} from '@raftwall/replicator';
import { lines } from '../runtime/member-lines.ts';
import type { RulesChange } from './rules-keeper.ts';
import { rulesTopics, type StepResult, type Unconfirmed } from './rules-topics.ts';
import type { Ruleset } from './ruleset.ts';

export interface RulesRolloutDependencies {
  readonly calls: Pick<PeerCalls, 'ask'>;
  /** The members that answer now, this one included. */
  readonly reachable: () => readonly string[];
}

/** A change that every reachable firewall has accepted. */
export interface CheckedChange {
  readonly id: string;
  readonly members: readonly string[];
  readonly firewalls: readonly string[];
  /** Every firewall runs this very ruleset already. */
  readonly isSame: boolean;
  readonly warnings: readonly string[];
}

export interface LoadedChange {
  /** The firewalls that have not answered since. The new rules may have cut them off. */
  readonly silent: readonly string[];
  readonly warnings: readonly string[];
}

/** nft may take 30 s for one run. */
const answerMs = { nft: 65_000, sample: 15_000, judge: 6_000, short: 2_000 } as const;

/** Takes a change through its steps on all firewalls. It does not write to the log. */
export class RulesRollout {
  readonly #dependencies: RulesRolloutDependencies;

  constructor(dependencies: RulesRolloutDependencies) {
    this.#dependencies = dependencies;
  }

  /** @throws {RefusalError} Unless every reachable firewall can load it. */
  async check(change: RulesChange, isDryRun: boolean): Promise<CheckedChange> {
    const { id } = change.ruleset;
    const { reachable } = this.#dependencies;
    const asked = reachable();
    const results = await this.#ask(asked, rulesTopics.check, { change, isDryRun }, answerMs.nft);
    // The link to a member that has just lost power stays open for a moment.
    const members = asked.filter((it) => results.has(it) || reachable().includes(it));
    const errors = linesOf(results, 'errors');
    const silent = members.filter((it) => !results.has(it));
    const firewalls = members.filter((it) => results.get(it)?.isFirewall);
    if (errors.length + silent.length === 0 && firewalls.length > 0) {
      const isSame = [...results.values()].every((it) => it.isSame);
      return { id, members, firewalls, isSame, warnings: linesOf(results, 'warnings') };
    }
    await this.cancel(id, members);
    if (errors.length > 0) throw new RefusalError('invalid-rules', errors.join('\n'));
    const who = silent.length > 0 ? `${silent.join(', ')} did not check` : 'no firewall checked';
    throw new RefusalError('not-ready', `${who} the rules in time, so nothing was changed`);
  }

  /** Each firewall chooses live sessions, and counts their packets until `judge`. */
  async sample({ id, firewalls }: CheckedChange): Promise<void> {
    await this.#ask(firewalls, rulesTopics.sample, id, answerMs.sample);
  }

  /**
   * @throws {RefusalError} If a firewall refuses. The others have then returned to their earlier rules.
   */
  async load(change: CheckedChange, forMs: number, isJudged: boolean): Promise<LoadedChange> {
    const { id, members, firewalls } = change;
    const request = { id, firewalls, forMs, isJudged };
    const results = await this.#ask(members, rulesTopics.load, request, answerMs.nft);
    const errors = linesOf(results, 'errors');
    if (errors.length > 0) {
      await this.cancel(id, members);
      throw new RefusalError('invalid-rules', errors.join('\n'));
    }
    const silent = firewalls.filter((it) => !results.has(it));
    return { silent, warnings: linesOf(results, 'warnings') };
  }

  /** @returns by firewall */
  judge({ id, firewalls }: CheckedChange): Promise<ReadonlyMap<string, StoppedSessions>> {
    return this.#ask(firewalls, rulesTopics.judge, id, answerMs.judge);
  }

  /** @returns by member; one that did not answer is missing */
  cancel(id: string, members: readonly string[]): Promise<ReadonlyMap<string, StepResult>> {
    return this.#ask(members, rulesTopics.cancel, id, answerMs.nft);
  }

  /** The change that firewalls run without a confirmation, and those of its firewalls that do not answer. */
  async unconfirmed(): Promise<(Unconfirmed & { holder: string; silent: string[] }) | null> {
    const members = this.#dependencies.reachable();
    const states = await this.#ask(members, rulesTopics.state, null, answerMs.short);
    for (const [holder, { unconfirmed }] of states) {
      if (unconfirmed === null) continue;
      const silent = unconfirmed.firewalls.filter((it) => !states.has(it));
      return { ...unconfirmed, holder, silent };
    }
    return null;
  }

  /** @returns null if that firewall no longer runs it */
  fetch(holder: string, id: string): Promise<Ruleset | null> {
    return this.#dependencies.calls.ask(holder, rulesTopics.fetch, id, {
      timeoutMs: answerMs.judge,
    });
  }

  /** All requests leave before the first answer, because this member's new rules may drop later ones. */
  async #ask<Request, Answer>(
    members: readonly string[],
    topic: Topic<Request, Answer>,
    request: Request,
    timeoutMs: number,
  ): Promise<Map<string, Answer>> {
    const { calls, reachable } = this.#dependencies;
    const answers = await Promise.all(
      members.map((id) => {
        const isAwaited = (): boolean => reachable().includes(id);
        return calls.ask(id, topic, request, { timeoutMs, isAwaited });
      }),
    );
    return new Map(members.flatMap((id, at) => (answers[at] === null ? [] : [[id, answers[at]!]])));
  }
}

function linesOf(results: ReadonlyMap<string, StepResult>, kind: keyof StepResult): string[] {
  return lines(results, (it) => it[kind]);
}
