import type { LocalRulesFiles } from '@raftwall/admin-api';
import { type PeerCalls, RefusalError, type Topic } from '@raftwall/replicator';
import { grouped, lines } from '../runtime/member-lines.ts';
import type { Decision } from './decisions.ts';
import type { Findings } from './evidence/findings.ts';
import { type FirewallFiles, type LocalFile, unpackFiles } from './local-files.ts';
import type { RulesChange } from './rules-keeper.ts';
import {
  rulesTopics,
  type StepResult,
  type Unconfirmed,
  type WatchRequest,
} from './rules-topics.ts';
import { type Ruleset, textOf } from './ruleset.ts';

export interface RulesRolloutDependencies {
  readonly calls: Pick<PeerCalls, 'ask'>;
  /** The members that answer now, this one included. */
  readonly reachable: () => readonly string[];
}

/** The members that take part in a change. */
export interface Participants {
  /** Of the change. */
  readonly id: string;
  readonly members: readonly string[];
  readonly firewalls: readonly string[];
}

/** A change that every reachable firewall has accepted. */
export interface CheckedChange extends Participants {
  /** Every firewall runs this very ruleset already. */
  readonly isSame: boolean;
  readonly warnings: readonly string[];
  readonly drift: readonly { readonly members: string[]; readonly lines: readonly string[] }[];
}

export interface PendingRules extends Unconfirmed, Participants {
  readonly holder: string;
  /** Its firewalls that do not answer. */
  readonly silent: readonly string[];
}

/** nft may take 30 s for one run. The wait also ends when a link fails, so these only have to outlast full cores. */
const answerMs = { nft: 65_000, evidence: 40_000, short: 10_000 } as const;

/** Takes a change through its steps on all firewalls. It does not write to the log. */
export class RulesRollout {
  readonly #dependencies: RulesRolloutDependencies;

  constructor(dependencies: RulesRolloutDependencies) {
    this.#dependencies = dependencies;
  }

  /** The files that any reachable firewall has in rules.d. @param node this member */
  async listing(node: string): Promise<LocalRulesFiles> {
    const results = await this.#askReachable(rulesTopics.listing, null, 'list rules.d');
    const files = [...results.values()].flatMap((it) => it.files);
    return { directory: results.get(node)!.directory, files: [...new Set(files)].sort() };
  }

  /** @returns the files that each reachable firewall would include; empty for a ruleset without includes */
  async includes(ruleset: Ruleset): Promise<FirewallFiles> {
    const found = new Map<string, LocalFile[]>();
    if (!(await textOf(ruleset)).includes('include')) return found;
    const results = await this.#askReachable(rulesTopics.includes, ruleset, 'read the includes');
    const errors = lines(results, (it) => it.errors);
    if (errors.length > 0) throw new RefusalError('invalid-rules', errors.join('\n'));
    for (const [id, { files }] of results)
      if (files !== null) found.set(id, await unpackFiles(files));
    return found;
  }

  /** @throws {RefusalError} Unless every reachable firewall can load it. */
  async check(change: RulesChange, isDryRun: boolean): Promise<CheckedChange> {
    const { id } = change.ruleset;
    const asked = this.#dependencies.reachable();
    const results = await this.#ask(asked, rulesTopics.check, { change, isDryRun }, answerMs.nft);
    const silent = this.#silent(asked, results);
    const members = asked.filter((it) => results.has(it) || silent.includes(it));
    const errors = linesOf(results, 'errors');
    const firewalls = members.filter((it) => results.get(it)?.isFirewall);
    if (errors.length + silent.length === 0 && firewalls.length > 0) {
      const isSame = [...results.values()].every((it) => it.isSame);
      const drift = grouped(results, (it) => (it.drift.length > 0 ? [it.drift] : [])).map(
        ([lines, members]) => ({ members, lines }),
      );
      return { id, members, firewalls, isSame, drift, warnings: linesOf(results, 'warnings') };
    }
    await this.cancel({ id, members, firewalls });
    if (errors.length > 0) throw new RefusalError('invalid-rules', errors.join('\n'));
    if (silent.length > 0) throw late(silent, 'check the rules');
    throw new RefusalError('not-ready', 'no firewall is reachable, so nothing was changed');
  }

  /** Each member measures what works before the change. @throws {RefusalError} If one does not answer. */
  async watch(change: Participants, request: Omit<WatchRequest, 'id'>): Promise<void> {
    const { id, members } = change;
    const results = await this.#ask(
      members,
      rulesTopics.watch,
      { ...request, id },
      answerMs.evidence,
    );
    const silent = members.filter((it) => !results.has(it));
    if (silent.length === 0) return;
    await this.cancel(change);
    throw late(silent, 'sample the traffic');
  }

  /**
   * @returns warnings
   * @throws {RefusalError} If a firewall refuses. The others have then returned to their earlier rules.
   */
  async load(change: Participants, forMs: number, isJudged: boolean): Promise<string[]> {
    const { id, members, firewalls } = change;
    const request = { id, firewalls, forMs, isJudged };
    const results = await this.#ask(members, rulesTopics.load, request, answerMs.nft);
    const errors = linesOf(results, 'errors');
    if (errors.length === 0) return linesOf(results, 'warnings');
    await this.cancel(change);
    throw new RefusalError('invalid-rules', errors.join('\n'));
  }

  /** @param isLoaded all loads have ended @returns by member; one that did not answer is missing */
  judge({ id, members }: Participants, isLoaded: boolean): Promise<ReadonlyMap<string, Findings>> {
    return this.#ask(members, rulesTopics.judge, { id, isLoaded }, answerMs.evidence);
  }

  /** @returns null if no cancellation can succeed any more; otherwise the firewall that has not agreed */
  async winConfirmation({
    id,
    firewalls,
  }: Participants): Promise<{ firewall: string; isCancelled: boolean } | null> {
    for (const firewall of firewalls.toSorted()) {
      const decision = await this.#decide(firewall, id, 'confirm');
      if (decision !== 'confirm') return { firewall, isCancelled: decision === 'cancel' };
    }
    return null;
  }

  /** @returns false if a confirmation came first */
  async winCancellation({ id, firewalls }: Participants): Promise<boolean> {
    for (const firewall of firewalls.toSorted()) {
      const decision = await this.#decide(firewall, id, 'cancel');
      if (decision !== undefined) return decision === 'cancel';
    }
    return true;
  }

  /** @returns by member; one that did not answer is missing */
  async cancel({ id, members }: Participants): Promise<ReadonlyMap<string, StepResult>> {
    const results = await this.#ask(members, rulesTopics.cancel, id, answerMs.nft);
    await this.#ask([...results.keys()], rulesTopics.end, id, answerMs.short);
    return results;
  }

  /** The change that firewalls run without a confirmation. */
  async unconfirmed(): Promise<PendingRules | null> {
    const asked = this.#dependencies.reachable();
    const states = await this.#ask(asked, rulesTopics.state, null, answerMs.short);
    for (const [holder, { unconfirmed }] of states) {
      if (unconfirmed === null) continue;
      const silent = unconfirmed.firewalls.filter((it) => !states.has(it));
      return { ...unconfirmed, holder, silent, members: [...states.keys(), ...silent] };
    }
    return null;
  }

  /** @returns undefined if that firewall no longer runs it */
  async fetch(holder: string, id: string): Promise<Ruleset | undefined> {
    return (await this.#ask([holder], rulesTopics.fetch, id, answerMs.short)).get(holder);
  }

  async #decide(firewall: string, id: string, decision: Decision): Promise<Decision | undefined> {
    const answers = await this.#ask(
      [firewall],
      rulesTopics.decide,
      { id, decision },
      answerMs.short,
    );
    return answers.get(firewall);
  }

  /** @throws {RefusalError} If one does not answer. */
  async #askReachable<Request, Answer>(
    topic: Topic<Request, Answer>,
    request: Request,
    task: string,
  ): Promise<Map<string, Answer>> {
    const asked = this.#dependencies.reachable();
    const results = await this.#ask(asked, topic, request, answerMs.short);
    const silent = this.#silent(asked, results);
    if (silent.length > 0) throw late(silent, task);
    return results;
  }

  /** The link to a member that has just lost power stays open for a moment. Such a member is not silent, but unreachable. */
  #silent(asked: readonly string[], results: ReadonlyMap<string, unknown>): string[] {
    const reachable = this.#dependencies.reachable();
    return asked.filter((it) => !results.has(it) && reachable.includes(it));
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

function late(members: readonly string[], task: string): RefusalError {
  const message = `${members.join(', ')} did not ${task} in time, so nothing was changed`;
  return new RefusalError('not-ready', message);
}
