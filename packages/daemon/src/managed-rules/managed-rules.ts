import { kernelIncarnation } from '@raftwall/netlink';
import { type Clock, type PeerCalls, type Problem, problem } from '@raftwall/replicator';
import type { DaemonConfig } from '../config/options.ts';
import { includeDirectoryOf } from '../config/rules-options.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { coalesced } from '../runtime/pacing.ts';
import type { NewEvent } from '../timeline/stored-event.ts';
import { BootRules, type BootRulesDependencies } from './boot/boot-rules.ts';
import type { SetSource } from './elements/set-loads.ts';
import type { WatchSource } from './kernel-tables.ts';
import { scriptOf } from './local-includes.ts';
import { NftHost } from './nft-host.ts';
import type { NftPlan } from './plan.ts';
import { RulesFiles } from './rules-files.ts';
import { type ReturnCause, type RulesChange, RulesKeeper } from './rules-keeper.ts';
import {
  type CheckResult,
  type LoadRequest,
  rulesTopics,
  type StepResult,
} from './rules-topics.ts';
import type { Ruleset } from './ruleset.ts';

export interface ManagedRulesDependencies {
  readonly config: () => DaemonConfig;
  readonly configFile: string | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly sets: SetSource;
  /** The ruleset of the newest revision; null also while the node has not caught up. */
  readonly newest: () => Ruleset | null;
  readonly awaitSets: BootRulesDependencies['awaitSets'];
  readonly watch: WatchSource;
}

const returnTexts: Readonly<Record<ReturnCause, string>> = {
  deadline: 'the new ones were not confirmed in time',
  cancelled: 'the change was cancelled',
  superseded: 'another change was confirmed',
  restart: 'raftwalld stopped before the new ones were confirmed',
};
/** The firewalls load a change within this time of each other, and list it. */
const changingMs = 5_000;
const listAfterMs = 1_000;
const shownLengthMax = 160;
const done: StepResult = { errors: [], warnings: [] };

/** This member's part in the cluster's ruleset. A witness only answers that it is one. */
export class ManagedRules {
  readonly boot: BootRules;
  readonly #dependencies: ManagedRulesDependencies;
  readonly #host: NftHost;
  readonly #keeper: RulesKeeper<NftPlan>;
  /** Events wait here until the timeline has started. */
  readonly #earlyEvents: NewEvent[] = [];
  #record: (event: NewEvent) => unknown = (event) => this.#earlyEvents.push(event);
  readonly #checkDrift = coalesced(() => this.#compareKernel());
  #changedAtMs = Number.NEGATIVE_INFINITY;
  #listTimer: NodeJS.Timeout | undefined;

  constructor(dependencies: ManagedRulesDependencies) {
    const { config, configFile, clock, logger, sets } = dependencies;
    const { id, dataDir, witness } = config().node;
    const includeDirectory = includeDirectoryOf(configFile);
    this.#dependencies = dependencies;
    const incarnation = witness ? '' : kernelIncarnation();
    this.boot = new BootRules(
      { node: id, dataDir, configFile, incarnation },
      {
        logger,
        isManaged: () => !witness && this.#refusal === null,
        whenSettled: (work) => this.#keeper.whenSettled(work),
        onLoad: () => this.#noteBoot(),
        awaitSets: dependencies.awaitSets,
      },
    );
    this.#host = new NftHost({
      files: new RulesFiles(() => this.boot.directory, dataDir, incarnation),
      sets,
      watch: dependencies.watch,
      scriptOf: (ruleset) => scriptOf(ruleset, includeDirectory, id),
      boot: this.boot,
      onLoad: () => this.#noteLoad(),
    });
    this.#keeper = new RulesKeeper({
      host: this.#host,
      clock,
      onReturn: (cause) =>
        this.#note('warning', `returned to its earlier rules, because ${returnTexts[cause]}`),
    });
  }

  /** Why this firewall does not run the rules that it should. */
  get error(): string | null {
    if (this.#refusal !== null) return null;
    return this.#keeper.error?.replaceAll('\n', '. ') ?? null;
  }

  get problems(): readonly Problem[] {
    const { id } = this.#dependencies.config().node;
    const [first, ...others] = this.#refusal === null ? this.#host.drift : [];
    if (first === undefined) return this.boot.problems;
    const more = others.length > 0 ? ', and more' : '';
    const text = `The kernel of ${id} differs from the confirmed rules: ${first.slice(0, shownLengthMax)}${more}.`;
    return [...this.boot.problems, problem('rules-drift', id, text)];
  }

  /** The firewalls' rules may differ now, and will be equal in a moment. */
  get isChanging(): boolean {
    return performance.now() < this.#changedAtMs + changingMs;
  }

  /** A firewall with old rules must not take the traffic. Once it is ready, only a failure counts. */
  lack(isReady: boolean): string | null {
    const newest = this.#wanted();
    if (newest === null || newest.id === this.#keeper.confirmed) return null;
    if (this.error !== null) return "it cannot load the cluster's rules";
    return isReady ? null : "the cluster's rules are being loaded";
  }

  /** It needs neither the log nor another member, so a start that fails later has still undone an unconfirmed change. */
  async start(): Promise<void> {
    const { config, logger } = this.#dependencies;
    if (config().node.witness) return;
    try {
      await this.#keeper.start();
    } catch (error) {
      logger.error(`Could not load the confirmed rules: ${messageOf(error)}`);
      this.#keeper.confirmed = null;
    }
    await this.boot.start();
  }

  serve(calls: PeerCalls, record: (it: NewEvent) => void): void {
    const keeper = this.#keeper;
    this.#record = record;
    for (const event of this.#earlyEvents.splice(0)) record(event);
    calls.serve(rulesTopics.check, ({ change, isDryRun }) => this.#check(change, isDryRun));
    calls.serve(rulesTopics.load, (request) => this.#load(request));
    calls.serve(rulesTopics.cancel, async (id) => {
      await keeper.cancel(id);
      return { ...done, errors: this.error === null ? [] : [this.error] };
    });
    calls.serve(rulesTopics.state, () => {
      if (keeper.unconfirmed === null) return { unconfirmed: null };
      const { change, firewalls, leftMs } = keeper.unconfirmed;
      const { ruleset, ...rest } = change;
      return { unconfirmed: { ...rest, id: ruleset.id, firewalls, leftMs } };
    });
    calls.serve(rulesTopics.fetch, (id) => {
      const ruleset = keeper.unconfirmed?.change.ruleset;
      return ruleset?.id === id ? ruleset : undefined;
    });
  }

  poll(): void {
    void this.follow();
    void this.#checkDrift();
  }

  /** Resolves when this firewall has the newest ruleset, or `error` is set. */
  async follow(): Promise<void> {
    if (this.#wanted() !== null) await this.#keeper.follow(() => this.#wanted());
  }

  async stop(): Promise<void> {
    await this.#keeper.stop();
    await this.boot.stop();
    await this.#host.close();
    clearTimeout(this.#listTimer);
  }

  /** Why this firewall takes no ruleset. */
  get #refusal(): string | null {
    const { rules, kernel } = this.#dependencies.config();
    if (!rules?.managed) return 'rules.managed is not set in its raftwall.yaml';
    return kernel.apply ? null : 'it is in a trial, which changes nothing for packets';
  }

  #wanted(): Ruleset | null {
    const { config, newest } = this.#dependencies;
    return config().node.witness || this.#refusal !== null ? null : newest();
  }

  async #check(change: RulesChange, isDryRun: boolean): Promise<CheckResult> {
    if (this.#dependencies.config().node.witness)
      return { ...done, isFirewall: false, isSame: true, drift: [] };
    try {
      if (this.#refusal !== null) throw new Error(this.#refusal);
      await this.follow();
      const plan = await this.#keeper.check(change, isDryRun);
      const { isSame, drift, forgotten } = plan;
      if (forgotten.length > 0)
        throw new Error(
          `it boots with tables that the file lacks: ${forgotten.join(', ')}. Add them to the file. To remove them, begin the file with: flush ruleset`,
        );
      const warnings = [...plan.warnings, ...safeguardWarnings(plan, change, isDryRun)];
      return { errors: [], warnings, isFirewall: true, isSame, drift };
    } catch (error) {
      return { ...failure(error), isFirewall: true, isSame: false, drift: [] };
    }
  }

  async #load({ id, firewalls, forMs, isJudged }: LoadRequest): Promise<StepResult> {
    const { node } = this.#dependencies.config();
    this.#changedAtMs = performance.now();
    if (node.witness) return done;
    try {
      await this.#keeper.load(id, firewalls, forMs);
      const by = this.#keeper.unconfirmed?.change.by;
      if (isJudged) this.#note('info', `loaded the rules of ${by}, which need a confirmation`);
      return done;
    } catch (error) {
      return failure(error);
    }
  }

  async #compareKernel(): Promise<void> {
    if (this.#refusal !== null) return;
    await this.#host.checkDrift().catch((error) => {
      const { logger } = this.#dependencies;
      logger.warn(`Could not compare the kernel with the confirmed rules: ${messageOf(error)}`);
    });
  }

  async #noteBoot(): Promise<void> {
    this.#noteLoad();
    // Without this listing, a later one counts.
    await this.#host.noteBoot().catch(() => undefined);
  }

  #noteLoad(): void {
    this.#changedAtMs = performance.now();
    clearTimeout(this.#listTimer);
    this.#listTimer = setTimeout(
      () => void this.#dependencies.watch()?.refresh(),
      listAfterMs,
    ).unref();
  }

  #note(severity: 'info' | 'warning', what: string): void {
    const { config, logger } = this.#dependencies;
    const message = `${config().node.id} ${what}.`;
    logger[severity === 'info' ? 'info' : 'warn'](message);
    this.#record({ kind: 'settings', topic: `rules ${severity}`, severity, message });
  }
}

/** A rollback returns to rules that were confirmed, so it is never refused. @throws {Error} If the loss may be a mistake. */
function safeguardWarnings(
  { lostSafeguards }: NftPlan,
  { action, isForced }: RulesChange,
  isDryRun: boolean,
): string[] {
  if (lostSafeguards.length === 0) return [];
  const loss = `the present rules have ${lostSafeguards.join(' and ')}, and the new ones do not`;
  if (isDryRun || isForced || action !== 'apply') return [loss];
  throw new Error(`${loss}. The file must be the complete ruleset. If it is, add --force`);
}

function failure(error: unknown): StepResult {
  return { errors: messageOf(error).split('\n'), warnings: [] };
}
