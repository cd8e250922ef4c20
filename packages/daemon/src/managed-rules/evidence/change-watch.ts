import { setTimeout as sleep } from 'node:timers/promises';
import type { RulesWatch } from '@raftwall/replicator';
import type { ControlProtocol } from '../../rules/control-packets.ts';
import type { RulesetTexts } from '../../rules/rule-lines.ts';
import type { RulesetWatch } from '../../rules/ruleset-watch.ts';
import { messageOf } from '../../runtime/failure-text.ts';
import type { WatchRequest } from '../rules-topics.ts';
import { startCounting, stopCounting } from './advert-counters.ts';
import { advertFailures, type RunningInstance } from './advert-watch.ts';
import { controlRemarks } from './control-protocols.ts';
import type { Findings, Remarks } from './findings.ts';
import { linkFailures, type MemberLink, workingLinks } from './member-links.ts';

/** The parts that a witness lacks. */
export interface WatchedFirewall {
  /** Waits until no move uses this firewall. None begins until the watch is closed. */
  readonly watchSessions: (id: string) => Promise<RulesWatch>;
  readonly ruleset: Pick<RulesetWatch, 'texts' | 'refresh'>;
  readonly instances: () => readonly RunningInstance[];
  readonly protocols: () => Promise<readonly ControlProtocol[]>;
}

export interface ChangeWatchDependencies {
  readonly firewall: WatchedFirewall | null;
  readonly links: () => readonly MemberLink[];
  /** Whether this firewall runs the change. */
  readonly isLoaded: () => Promise<boolean>;
  readonly onFailure: (failures: readonly string[]) => Promise<void>;
}

const loadPollMs = 10;
/** The member that makes the change has died by then. */
const loadMsMax = 90_000;
const nothing: Remarks = { failures: [], warnings: [] };

/** Follows one change on one member. A firewall begins at its own load, because the new rules may cut it off from all requests. */
export class ChangeWatch {
  readonly id: string;
  readonly #request: WatchRequest;
  readonly #dependencies: ChangeWatchDependencies;
  #phase: 'waiting' | 'loaded' | 'closed' = 'waiting';
  #links: readonly MemberLink[] = [];
  #sessions: RulesWatch | undefined;
  #instances: readonly RunningInstance[] = [];
  #advertWarnings: readonly string[] = [];
  #rulesBefore: RulesetTexts | null = null;
  #own: Promise<Findings> = Promise.resolve({ ...nothing, traffic: null });

  constructor(request: WatchRequest, dependencies: ChangeWatchDependencies) {
    this.id = request.id;
    this.#request = request;
    this.#dependencies = dependencies;
  }

  /** Call it before any firewall loads the change. */
  async begin(): Promise<void> {
    const { firewall, links } = this.#dependencies;
    [this.#links, this.#sessions] = await Promise.all([
      workingLinks(links()),
      firewall?.watchSessions(this.id),
    ]);
    if (firewall === null) return;
    if (this.#request.filtersOwnPackets) {
      this.#rulesBefore = firewall.ruleset.texts;
      await this.#countAdverts(firewall.instances());
    }
    this.#own = this.#follow(firewall);
  }

  /** All firewalls have loaded the change. */
  noteLoad(): void {
    if (this.#phase === 'waiting') this.#phase = 'loaded';
  }

  /** It may be repeated. The member connections are tried each time, because the others may have loaded later. */
  async findings(): Promise<Findings> {
    const own = await this.#own;
    if (own.failures.length > 0) return own;
    return { ...own, failures: await linkFailures(this.#links) };
  }

  /** Resolves when the counters are removed. */
  async close(): Promise<void> {
    this.#phase = 'closed';
    await this.#own;
  }

  async #countAdverts(running: readonly RunningInstance[]): Promise<void> {
    if (running.length === 0) return;
    try {
      await startCounting(running.map(({ instance }) => instance));
      this.#instances = running;
    } catch (error) {
      this.#advertWarnings = [`the VRRP adverts could not be counted: ${messageOf(error)}`];
    }
  }

  /** Never rejects. */
  async #follow(firewall: WatchedFirewall): Promise<Findings> {
    const sessions = this.#sessions!;
    try {
      if (!(await this.#awaitLoad())) return { ...nothing, traffic: null };
      const [traffic, ...remarks] = await Promise.all([
        sessions.conclude(),
        this.#act(async () => ({ ...nothing, failures: await linkFailures(this.#links) })),
        this.#act(() => this.#checkAdverts(firewall.instances())),
        this.#act(() => this.#checkProtocols(firewall)),
      ]);
      const all = (kind: keyof Remarks): string[] => remarks.flatMap((it) => it[kind]);
      return { traffic, failures: all('failures'), warnings: all('warnings') };
    } finally {
      await Promise.allSettled([sessions.close(), this.#instances.length > 0 && stopCounting()]);
    }
  }

  async #awaitLoad(): Promise<boolean> {
    const endMs = performance.now() + loadMsMax;
    while (this.#phase === 'waiting' && performance.now() < endMs) {
      if (await this.#dependencies.isLoaded()) return true;
      await sleep(loadPollMs, null, { ref: false });
    }
    return this.#phase === 'loaded';
  }

  /** A failure does not wait for the slower checks. */
  async #act(check: () => Promise<Remarks>): Promise<Remarks> {
    const remarks = await check().catch((error) => ({
      ...nothing,
      failures: [`the new rules could not be checked: ${messageOf(error)}`],
    }));
    if (remarks.failures.length > 0) await this.#dependencies.onFailure(remarks.failures);
    return remarks;
  }

  /** The VIPs may have moved while the members waited for the end of a failback. */
  async #checkAdverts(now: readonly RunningInstance[]): Promise<Remarks> {
    const current = this.#instances.map(
      (it) => now.find(({ instance }) => instance.name === it.instance.name) ?? it,
    );
    return { failures: await advertFailures(current), warnings: this.#advertWarnings };
  }

  async #checkProtocols({ ruleset, protocols }: WatchedFirewall): Promise<Remarks> {
    if (this.#rulesBefore === null) return nothing;
    const used = await protocols();
    if (used.length === 0) return nothing;
    await ruleset.refresh();
    return await controlRemarks(used, this.#rulesBefore, ruleset.texts!);
  }
}
