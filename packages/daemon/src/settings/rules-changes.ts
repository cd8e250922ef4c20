import type {
  LocalRulesFiles,
  RulesOptions,
  RulesPort,
  RulesRequest,
  RulesResult,
  RulesRevision,
  RulesRollbackRequest,
  RulesView,
} from '@raftwall/admin-api';
import { confirmSeconds } from '@raftwall/admin-api/client';
import { RefusalError, type SettingsRevision } from '@raftwall/replicator';
import type { Findings } from '../managed-rules/evidence/findings.ts';
import { type Verdict, verdictOf } from '../managed-rules/evidence/verdict.ts';
import type { RulesChange } from '../managed-rules/rules-keeper.ts';
import type { CheckedChange, Participants, RulesRollout } from '../managed-rules/rules-rollout.ts';
import { rulesetOf, textOf } from '../managed-rules/ruleset.ts';
import { lines } from '../runtime/member-lines.ts';
import type { RevisionLog } from './revision-log.ts';
import { commitRules, summaryOf } from './rules-confirmation.ts';
import { rollbackTarget, rulesRevisionOf, rulesRevisions } from './rules-history.ts';
import {
  differencesOf,
  filtersOwnPackets,
  type Proposal,
  type ProposalSources,
  proposalOf,
  rollbackProposal,
} from './rules-proposals.ts';
import { settingsOf } from './running-config.ts';

export interface RulesChangesDependencies {
  readonly revisions: RevisionLog;
  readonly rollout: RulesRollout;
  /** The change that firewalls run without a confirmation. */
  readonly unconfirmed: () => RulesView['unconfirmed'];
  /** Logs it, and adds it to the timeline. */
  readonly warn: (message: string) => void;
}

/** A change that the firewalls run. */
interface Loaded extends Participants {
  readonly change: RulesChange;
  readonly base: SettingsRevision | undefined;
}

const cutOffText = 'it has not answered since the new rules were loaded';

/** Changes of the cluster's ruleset. The firewalls run one first, and its confirmation commits it as a revision. */
export class RulesChanges implements RulesPort {
  readonly #dependencies: RulesChangesDependencies;

  constructor(dependencies: RulesChangesDependencies) {
    this.#dependencies = dependencies;
  }

  async show(wanted: number | undefined): Promise<RulesView> {
    const { revisions, unconfirmed } = this.#dependencies;
    const history = revisions.history();
    const found =
      wanted === undefined ? history.at(-1) : history.find((it) => it.revision === wanted);
    const ruleset = rulesetOf(found);
    const text = ruleset && (await textOf(ruleset));
    return { revision: found?.revision ?? 0, text, unconfirmed: unconfirmed() };
  }

  history(): readonly RulesRevision[] {
    return rulesRevisions(this.#dependencies.revisions.history()).map(rulesRevisionOf);
  }

  localFiles(): Promise<LocalRulesFiles> {
    const { revisions, rollout } = this.#dependencies;
    return revisions.limited(() => {
      revisions.requireOneRelease();
      return rollout.listing(revisions.node);
    });
  }

  apply(request: RulesRequest, requester: string): Promise<RulesResult> {
    return this.#change(request, requester, (sources) => proposalOf(request, sources));
  }

  rollback(request: RulesRollbackRequest, requester: string): Promise<RulesResult> {
    return this.#change(request, requester, (sources) => {
      const target = rollbackTarget(this.#dependencies.revisions.history(), request.revision);
      return rollbackProposal(target, request.message, sources);
    });
  }

  confirm(requester: string): Promise<RulesResult> {
    const { revisions, rollout } = this.#dependencies;
    return revisions.limited(async () => {
      revisions.requireOneRelease();
      const base = await revisions.newest();
      const pending = await rollout.unconfirmed();
      const ruleset = pending && (await rollout.fetch(pending.holder, pending.id));
      if (!ruleset || pending.base !== (rulesetOf(base)?.id ?? null)) throw nothingPending();
      if (pending.silent.length > 0) throw cutOff(pending.silent);
      const loaded = { ...pending, change: { ...pending, ruleset }, base };
      const verdict = verdictOf(await rollout.judge(loaded, false), false);
      await this.#enforce(loaded, verdict.reasons);
      const kept = await this.#keep(loaded, verdict, revisions.authorOf(requester));
      return { ...this.#resultOf(base), ...kept };
    });
  }

  /** It needs no quorum. */
  async cancel(): Promise<RulesResult> {
    const { revisions, rollout } = this.#dependencies;
    const pending = await rollout.unconfirmed();
    const newest = revisions.history().at(-1);
    if (pending === null || pending.id === rulesetOf(newest)?.id) throw nothingPending();
    if (!(await rollout.winCancellation(pending)))
      throw new RefusalError('no-pending-rules', 'a confirmation of these rules came first');
    const answers = await rollout.cancel(pending);
    const errorOf = (id: string): string | null =>
      answers.has(id) ? (answers.get(id)!.errors[0] ?? null) : cutOffText;
    const result = this.#resultOf(newest);
    const members = result.members.map((it) =>
      pending.firewalls.includes(it.id) ? { ...it, reachable: true, error: errorOf(it.id) } : it,
    );
    return { ...result, cancelled: true, members };
  }

  #change(
    options: RulesOptions,
    requester: string,
    propose: (sources: ProposalSources) => Promise<Proposal>,
  ): Promise<RulesResult> {
    const { revisions, rollout } = this.#dependencies;
    return revisions.limited(async () => {
      revisions.requireOneRelease();
      const base = await revisions.newest();
      const proposal = await propose({ rollout, firewalls: revisions.firewalls });
      const change: RulesChange = {
        ruleset: proposal.ruleset,
        base: rulesetOf(base)?.id ?? null,
        by: revisions.authorOf(requester),
        action: proposal.action,
        ...(options.message !== undefined && { message: options.message }),
        isForced: options.force === true,
      };
      const checked = await rollout.check(change, options.dryRun === true);
      const result = await this.#carryOut({ ...checked, change, base }, options);
      return {
        ...result,
        warnings: [...proposal.warnings, ...checked.warnings, ...result.warnings],
        members: withErrors(result.members, proposal.errors),
      };
    });
  }

  async #carryOut(checked: CheckedChange & Loaded, options: RulesOptions): Promise<RulesResult> {
    const { change, base, firewalls, members, drift } = checked;
    const differences = await differencesOf(rulesetOf(base), change.ruleset, firewalls);
    const changed = !checked.isSame || differences.length > 0;
    const result = { ...this.#resultOf(base, members), changed, drift };
    if (options.dryRun) return { ...result, differences };
    if (changed) return { ...result, ...(await this.#try(checked, options, result.members)) };
    await this.#dependencies.rollout.cancel(checked);
    return result;
  }

  /** Loads it, and judges it. */
  async #try(
    loaded: Loaded,
    { confirm = false, confirmWithinSeconds = confirmSeconds.default }: RulesOptions,
    members: RulesResult['members'],
  ): Promise<Partial<RulesResult>> {
    const { rollout, warn } = this.#dependencies;
    const { ruleset, by, isForced = false } = loaded.change;
    await rollout.watch(loaded, { isForced, filtersOwnPackets: await filtersOwnPackets(ruleset) });
    const forMs = 1_000 * (confirm ? confirmSeconds.default : confirmWithinSeconds);
    const deadlineMs = performance.now() + forMs;
    const loadWarnings = await rollout.load(loaded, forMs, !confirm);
    const findings = await rollout.judge(loaded, true);
    const verdict = verdictOf(findings, confirm);
    const silent = loaded.members.filter((id) => !findings.has(id));
    await this.#enforce(loaded, [
      ...verdict.reasons,
      ...silent.map((id) => `${id}: ${cutOffText}`),
    ]);
    if (verdict.loss !== null) warn(`With the new rules of ${by}, ${verdict.loss}.`);
    const forced = verdict.reasons.map((it) => `${it}. The change is forced`);
    const warnings = [...loadWarnings, ...lines(findings, (it) => it.warnings), ...forced];
    const traffic = trafficOf(findings);
    if (!confirm) {
      const secondsLeft = Math.max(0, Math.floor((deadlineMs - performance.now()) / 1_000));
      if (secondsLeft > 0 && silent.length === 0) await this.#requireInForce(loaded);
      const errors = new Map(silent.map((id) => [id, cutOffText]));
      return { warnings, traffic, secondsLeft, members: withErrors(members, errors) };
    }
    const kept = await this.#keep(loaded, verdict, by).catch(async (error) => {
      await rollout.cancel(loaded);
      throw error;
    });
    return { ...kept, warnings: [...warnings, ...kept.warnings], traffic };
  }

  /** @throws {RefusalError} If another operator has cancelled it meanwhile. */
  async #requireInForce({ id }: Loaded): Promise<void> {
    const { revisions, rollout } = this.#dependencies;
    if ((await rollout.unconfirmed())?.id === id) return;
    if (rulesetOf(revisions.history().at(-1))?.id === id) return;
    throw new RefusalError('no-pending-rules', 'the change was undone while it was being judged');
  }

  /** @throws {RefusalError} If the change is undone for these reasons. */
  async #enforce(loaded: Loaded, reasons: readonly string[]): Promise<void> {
    const { rollout, warn } = this.#dependencies;
    if (reasons.length === 0 || loaded.change.isForced) return;
    const answers = await rollout.cancel(loaded);
    const late = loaded.firewalls.filter((id) => !answers.has(id));
    const exceptions = [
      ...lines(answers, ({ errors }) => errors.map((it) => `its return has failed: ${it}`)),
      ...late.map((id) => `${id}: it returns by itself, at the deadline or before`),
    ];
    warn(`The rules of ${loaded.change.by} were undone: ${reasons.join('; ')}.`);
    const head = 'the change was undone, and the firewalls returned to their earlier rules';
    throw new RefusalError('rules-returned', [head, ...reasons, ...exceptions].join('\n'));
  }

  /** The firewalls run the rules already, so one that is slow to report on the revision is no failure. */
  async #keep(
    loaded: Loaded,
    verdict: Verdict,
    confirmer: string,
  ): Promise<Pick<RulesResult, 'revision' | 'committed' | 'members' | 'warnings'>> {
    const { revisions, rollout } = this.#dependencies;
    const { change, base, firewalls } = loaded;
    const lost = await rollout.winConfirmation(loaded);
    if (lost !== null) throw lost.isCancelled ? nothingPending() : cutOff([lost.firewall]);
    const differences = await differencesOf(rulesetOf(base), change.ruleset, firewalls);
    const summary = summaryOf(change, confirmer, differences, verdict);
    const revision = await commitRules(revisions, change, summary);
    const { members } = this.#resultOf(base, loaded.members);
    const errors = await revisions.followed(members);
    const warnings = firewalls
      .filter((id) => !errors.has(id))
      .map((id) => `${id} has not reported yet that it has stored the rules`);
    return { revision, committed: true, members: withErrors(members, errors), warnings };
  }

  /** @param checkers the members that have taken part */
  #resultOf(base: SettingsRevision | undefined, checkers?: readonly string[]): RulesResult {
    return {
      revision: base?.revision ?? 0,
      changed: true,
      committed: false,
      sections: Object.keys(settingsOf(base).sections),
      differences: [],
      warnings: [],
      members: this.#dependencies.revisions.members.map((it) => ({
        ...it,
        reachable: checkers?.includes(it.id) ?? it.reachable,
      })),
    };
  }
}

function trafficOf(findings: ReadonlyMap<string, Findings>): NonNullable<RulesResult['traffic']> {
  return [...findings].flatMap(([node, { traffic }]) => {
    if (traffic === null) return [];
    const { sessions, stopped, servers, error } = traffic;
    return { node, sessions, stopped, servers, error };
  });
}

function withErrors(
  members: RulesResult['members'],
  errors: ReadonlyMap<string, string | null>,
): RulesResult['members'] {
  return members.map((it) => ({ ...it, error: it.error ?? errors.get(it.id) ?? null }));
}

function nothingPending(): RefusalError {
  return new RefusalError(
    'no-pending-rules',
    'no firewall runs unconfirmed rules. The change is confirmed already, or it was undone. raftwall events shows which',
  );
}

function cutOff(firewalls: readonly string[]): RefusalError {
  return new RefusalError(
    'not-ready',
    `the new rules are not confirmed, because they may have cut off ${firewalls.join(', ')}. Each firewall returns to its earlier rules at the deadline`,
  );
}
