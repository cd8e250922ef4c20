import { randomUUID } from 'node:crypto';
import type {
  RulesPort,
  RulesRequest,
  RulesResult,
  RulesView,
  SettingsResult,
} from '@raftwall/admin-api';
import { confirmSeconds, rulesBytesMax } from '@raftwall/admin-api/client';
import { RefusalError, type SettingsRevision } from '@raftwall/replicator';
import type { Sections } from '../config/settings.ts';
import { decodeText } from '../config/text-file.ts';
import type { CheckedChange, RulesRollout } from '../managed-rules/rules-rollout.ts';
import {
  changeText,
  pack,
  packedLengthMax,
  type Ruleset,
  rulesetOf,
  textOf,
} from '../managed-rules/ruleset.ts';
import type { RevisionLog } from './revision-log.ts';
import { settingsOf } from './running-config.ts';

export interface RulesChangesDependencies {
  readonly revisions: RevisionLog;
  readonly rollout: RulesRollout;
  readonly featureLevel: () => number;
}

/** A change of the rules, and the revision that its confirmation makes. */
export interface Proposal {
  readonly base: SettingsRevision | undefined;
  readonly ruleset: Omit<Ruleset, 'id'>;
  readonly sections: Sections;
  readonly by: string;
  /** The summary without the rules, such as `apply:`. */
  readonly action: string;
}

/** Release 0.5.0 would drop the rules from a revision. It is refused from this level on. */
const rulesLevel = 5;
const cutOffText = 'it has not answered since the new rules were loaded';

/** Changes of the cluster's ruleset. The firewalls run one first, and its confirmation commits it as a revision of the cluster settings. */
export class RulesChanges implements RulesPort {
  readonly #dependencies: RulesChangesDependencies;

  constructor(dependencies: RulesChangesDependencies) {
    this.#dependencies = dependencies;
  }

  async show(wanted: number | undefined): Promise<RulesView> {
    const { revisions, rollout } = this.#dependencies;
    const history = revisions.history();
    const found =
      wanted === undefined ? history.at(-1) : history.find((it) => it.revision === wanted);
    const ruleset = rulesetOf(found);
    const pending = await rollout.unconfirmed();
    return {
      revision: found?.revision ?? 0,
      text: ruleset && (await textOf(ruleset)),
      unconfirmed: pending && { by: pending.by, secondsLeft: Math.floor(pending.leftMs / 1_000) },
    };
  }

  apply(request: RulesRequest, requester: string): Promise<RulesResult> {
    const { revisions } = this.#dependencies;
    return revisions.limited(async () => {
      const ruleset = await packed(request);
      const base = await revisions.newest();
      const by = revisions.authorOf(requester);
      const proposal = { base, ruleset, sections: settingsOf(base).sections, by, action: 'apply:' };
      if (request.dryRun) return await this.preview(proposal);
      if (request.confirm) return await this.commit(proposal);
      const seconds = request.confirmWithinSeconds ?? confirmSeconds.default;
      return await this.#loadUnconfirmed(proposal, seconds);
    });
  }

  confirm(requester: string): Promise<RulesResult> {
    const { revisions, rollout } = this.#dependencies;
    return revisions.limited(async () => {
      const base = await revisions.newest();
      const pending = await rollout.unconfirmed();
      const ruleset = pending && (await rollout.fetch(pending.holder, pending.id));
      if (!ruleset || pending.base !== (rulesetOf(base)?.id ?? null)) throw nothingPending();
      if (pending.silent.length > 0) throw cutOff(pending.silent);
      const confirmer = revisions.authorOf(requester);
      const action = confirmer === pending.by ? 'apply:' : `apply, confirmed by ${confirmer}:`;
      const { sections } = settingsOf(base);
      const proposal = { base, ruleset, sections, by: pending.by, action };
      return await this.#commit(proposal, ruleset.id, this.#resultOf(proposal));
    });
  }

  async cancel(): Promise<RulesResult> {
    const result = await this.cancelIfPending(false);
    if (result === null) throw nothingPending();
    return result;
  }

  /** It needs no quorum. @returns null if no firewall runs unconfirmed rules */
  async cancelIfPending(isDryRun: boolean): Promise<RulesResult | null> {
    const { revisions, rollout } = this.#dependencies;
    // Members of release 0.5.0 need not be asked.
    const pending = this.#hasLevel ? await rollout.unconfirmed() : null;
    if (pending === null) return null;
    const base = revisions.history().at(-1);
    const result = this.#resultOf({ base, sections: settingsOf(base).sections });
    if (isDryRun) return { ...result, warnings: [`This cancels the rules of ${pending.by}.`] };
    const answers = await rollout.cancel(pending.id, pending.firewalls);
    const errorOf = (id: string): string | null =>
      answers.has(id) ? (answers.get(id)!.errors[0] ?? null) : cutOffText;
    const members = result.members.map((it) =>
      pending.firewalls.includes(it.id) ? { ...it, reachable: true, error: errorOf(it.id) } : it,
    );
    return { ...result, cancelled: true, members };
  }

  /** Has all firewalls check it, and changes nothing. */
  async preview(proposal: Proposal): Promise<RulesResult> {
    const result = this.#resultOf(proposal, await this.#check(proposal, true));
    return { ...result, differences: await differencesOf(proposal, result.members) };
  }

  /** Loads it, and confirms it if all firewalls still answer. */
  async commit(proposal: Proposal): Promise<RulesResult> {
    const { rollout } = this.#dependencies;
    const checked = await this.#check(proposal, false);
    if (checked.isSame) return await this.#leave(proposal, checked);
    const { warnings } = await rollout.load(checked, confirmSeconds.default * 1_000, false);
    try {
      // An answer may have left before another firewall's rules cut the link.
      const pending = await rollout.unconfirmed();
      if (pending?.id !== checked.id) throw cutOff(checked.firewalls);
      if (pending.silent.length > 0) throw cutOff(pending.silent);
      return await this.#commit(proposal, checked.id, this.#resultOf(proposal, checked, warnings));
    } catch (error) {
      await rollout.cancel(checked.id, checked.members);
      throw error;
    }
  }

  get #hasLevel(): boolean {
    return this.#dependencies.featureLevel() >= rulesLevel;
  }

  async #loadUnconfirmed(proposal: Proposal, seconds: number): Promise<RulesResult> {
    const { rollout } = this.#dependencies;
    const checked = await this.#check(proposal, false);
    if (checked.isSame) return await this.#leave(proposal, checked);
    await rollout.sample(checked);
    const deadlineMs = performance.now() + seconds * 1_000;
    const { warnings } = await rollout.load(checked, seconds * 1_000, true);
    const judged = await rollout.judge(checked);
    const result = this.#resultOf(proposal, checked, warnings);
    const silent = checked.firewalls.filter((id) => !judged.has(id));
    return {
      ...result,
      members: withErrors(result.members, silent),
      secondsLeft: Math.max(0, Math.floor((deadlineMs - performance.now()) / 1_000)),
      traffic: [...judged].map(([node, it]) => ({ node, ...it })),
    };
  }

  async #leave(proposal: Proposal, checked: CheckedChange): Promise<RulesResult> {
    await this.#dependencies.rollout.cancel(checked.id, checked.members);
    return this.#resultOf(proposal, checked);
  }

  async #check({ base, ruleset, by }: Proposal, isDryRun: boolean): Promise<CheckedChange> {
    if (!this.#hasLevel)
      throw new RefusalError(
        'unsupported',
        'the rules can be managed only when every member has started with release 0.6.0 or later',
      );
    const confirmed = rulesetOf(base);
    const change = { ruleset: { ...ruleset, id: randomUUID() }, base: confirmed?.id ?? null, by };
    const checked = await this.#dependencies.rollout.check(change, isDryRun);
    const isSameText = (await textOf(confirmed)) === (await textOf(change.ruleset));
    return { ...checked, isSame: checked.isSame && confirmed !== null && isSameText };
  }

  async #commit(proposal: Proposal, id: string, result: RulesResult): Promise<RulesResult> {
    const { base, sections, by, action } = proposal;
    const ruleset = { ...proposal.ruleset, id };
    const summary = `${action} ${changeText(await textOf(rulesetOf(base)), await textOf(ruleset))}`;
    const revision = { by, summary, sections, ruleset };
    const committed = await this.#dependencies.revisions.commit(base, revision, result.members);
    return { ...result, ...committed };
  }

  #resultOf(
    { base, sections }: Pick<Proposal, 'base' | 'sections'>,
    checked?: CheckedChange,
    warnings: readonly string[] = [],
  ): RulesResult {
    return {
      revision: base?.revision ?? 0,
      changed: !checked?.isSame,
      committed: false,
      sections: Object.keys(sections),
      differences: [],
      warnings: [...(checked?.warnings ?? []), ...warnings],
      members: this.#dependencies.revisions.members.map((it) => ({
        ...it,
        reachable: checked?.members.includes(it.id) ?? it.reachable,
      })),
    };
  }
}

async function packed({ text, name = 'rules' }: RulesRequest): Promise<Proposal['ruleset']> {
  const clean = decodeText(Buffer.from(text));
  const tooLarge = (limit: string): RefusalError =>
    new RefusalError('invalid-rules', `${name} is larger than the limit of ${limit}`);
  if (Buffer.byteLength(clean) > rulesBytesMax) throw tooLarge(`${rulesBytesMax} bytes`);
  const data = await pack(clean);
  if (data.length > packedLengthMax)
    throw tooLarge(`${(packedLengthMax * 3) / 4} bytes after compression`);
  return { name, data };
}

export async function differencesOf(
  { base, ruleset }: Proposal,
  all: SettingsResult['members'],
): Promise<SettingsResult['differences']> {
  const members = all.flatMap(({ id, reachable }) => (reachable ? id : []));
  const before = await textOf(rulesetOf(base));
  const after = await textOf(ruleset);
  return before === after ? [] : [{ section: 'rules', members, before, after }];
}

function withErrors(
  members: SettingsResult['members'],
  silent: readonly string[],
): SettingsResult['members'] {
  return members.map((it) => (silent.includes(it.id) ? { ...it, error: cutOffText } : it));
}

function nothingPending(): RefusalError {
  return new RefusalError(
    'no-pending-rules',
    'no firewall runs unconfirmed rules. The change is confirmed already, or it was undone',
  );
}

function cutOff(firewalls: readonly string[]): RefusalError {
  return new RefusalError(
    'not-ready',
    `the new rules are not confirmed, because they may have cut off ${firewalls.join(', ')}. Each firewall returns to its earlier rules at the deadline`,
  );
}
