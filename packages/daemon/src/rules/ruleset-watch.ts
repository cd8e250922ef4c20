import { AF_INET, AF_INET6, LegacyIptables, NftablesChanges } from '@raftwall/netlink';
import { listBaseChains } from '@raftwall/netlink/internal';
import { isOwnTable } from '../config/table-names.ts';
import { onBeat } from '../runtime/beat.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { coalesced, inSlices, ListingBudget, PollPace } from '../runtime/pacing.ts';
import { type ToolOutput, toolOutput } from '../runtime/tool-output.ts';
import type { RulesetTexts } from './rule-lines.ts';

const pollMs = 500;
const legacyPollMs = 1_900;
/** A front end reloads in several transactions. The rules are listed after a pause of this length, or after the longest wait. */
const quietMs = 1_400;
const waitMsMax = 5_000;
const retryMsMin = 2_000;
const retryMsMax = 3_600_000;

/** Owns the listing of this firewall's rules. It runs the tools only after a change. */
export class RulesetWatch {
  /** The newest listing, without the elements of named sets; null until the first one. */
  texts: RulesetTexts | null = null;
  /** Why `texts` lacks some rules. */
  error: string | null = null;
  /** By the wall clock: when the changes in the newest listing were first noticed. */
  changedAtMs = 0;
  readonly #listeners = new Set<() => void>();
  readonly #changes = new NftablesChanges();
  readonly #legacy = new Map([
    ['iptables', new LegacyIptables(AF_INET, undefined)],
    ['ip6tables', new LegacyIptables(AF_INET6, undefined)],
  ]);
  readonly #legacyPace = new PollPace();
  readonly #budget = new ListingBudget();
  readonly #stopped = new AbortController();
  readonly #poll = coalesced(() => this.#check());
  readonly #stopPolling = onBeat(pollMs, this.#poll);
  /** The changes that have not been listed. */
  #pending: { readonly firstMs: number; readonly lastMs: number } | null = null;
  #legacyDueMs = 0;
  #legacySizes = '';
  #legacyChecksums = '';
  /** When the next listing is needed. */
  #dueMs = 0;
  #retryMs = retryMsMin;
  #isUrgent = false;
  #isListing = false;

  constructor() {
    void this.#poll();
  }

  /** The listener is called when `texts` or `error` has changed. @returns the way to stop listening */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves when `texts` has all changes from before the call. */
  refresh(): Promise<void> {
    this.#isUrgent = true;
    return this.#poll();
  }

  /** Whether `texts` is about to follow a change. */
  isChanging(): boolean {
    return (
      this.#awaitsPause() || this.#isListing || (this.#pending !== null && this.#budget.isAvailable)
    );
  }

  #awaitsPause(): boolean {
    const nowMs = performance.now();
    if (!this.#stopped.signal.aborted && this.#changes.take().hasRules)
      this.#pending = { firstMs: this.#pending?.firstMs ?? nowMs, lastMs: nowMs };
    if (this.#pending === null) return false;
    return nowMs < Math.min(this.#pending.lastMs + quietMs, this.#pending.firstMs + waitMsMax);
  }

  stop(): void {
    this.#stopPolling();
    this.#stopped.abort();
    this.#listeners.clear();
    this.#changes.close();
  }

  async #check(): Promise<void> {
    if (this.#stopped.signal.aborted) return;
    const [isUrgent, startMs, { texts, error }] = [this.#isUrgent, performance.now(), this];
    this.#isUrgent = false;
    try {
      if (this.#awaitsPause() && !isUrgent && texts !== null) return;
      if (this.#pending !== null || (isUrgent && error !== null)) this.#dueMs = 0;
      if (this.#hasLegacyChanged(isUrgent)) this.#dueMs = 0;
      if (startMs < this.#dueMs || !(isUrgent || this.#budget.isAvailable)) return;
      this.changedAtMs = Math.round(Date.now() - (startMs - (this.#pending?.firstMs ?? startMs)));
      this.#pending = null;
      this.#isListing = true;
      await this.#list();
    } catch (cause) {
      this.error = messageOf(cause);
    }
    this.#isListing = false;
    this.#budget.ran(startMs);
    this.#dueMs = this.error === null ? Number.POSITIVE_INFINITY : startMs + this.#retryMs;
    this.#retryMs = this.error === null ? retryMsMin : Math.min(4 * this.#retryMs, retryMsMax);
    if (this.texts === texts && this.error === error) return;
    for (const listener of this.#listeners) listener();
  }

  /** Legacy iptables has no events. Most changes alter a table's size, and the checksum finds the others. */
  #hasLegacyChanged(isUrgent: boolean): boolean {
    if (!isUrgent && performance.now() < this.#legacyDueMs) return false;
    this.#legacyDueMs = performance.now() + legacyPollMs;
    const families = [...this.#legacy.values()];
    const sizes = families.map((it) => it.sizes()).join('');
    const isDue = sizes !== '' && (isUrgent || this.#legacyPace.isDue);
    if (sizes === this.#legacySizes && !isDue) return false;
    const [before, startMs] = [this.#legacyChecksums, performance.now()];
    this.#legacyChecksums = families.map((it) => it.checksum()).join();
    this.#legacySizes = sizes;
    this.#legacyPace.ran(startMs);
    return this.#legacyChecksums !== before;
  }

  async #list(): Promise<void> {
    const nft = await this.#run('nft', '--stateless', '--terse', 'list', 'ruleset');
    const saved: Record<string, string> = {};
    let error = nft.isMissing ? null : nft.error;
    for (const [tool, legacy] of this.#legacy) {
      const output = await this.#save(tool, nft.text);
      saved[tool] = output.text;
      if (legacy.sizes() !== '') saved[`${tool}-legacy`] = await this.#listLegacy(tool, legacy);
      const needsSave = nft.isMissing || hasUntranslatedRules(tool, nft.text);
      if (needsSave && this.#legacySizes === '') error ??= output.error;
    }
    if (nft.isMissing && hasUnsavedChains(saved)) error ??= nft.error;
    this.texts = { nft: nft.text, saved };
    this.error = error;
  }

  /** Without CAP_NET_RAW the tool fails at a rule with an ipset. The listing of nft then stands for that table. */
  async #save(tool: string, nft: string): Promise<ToolOutput> {
    const output = await this.#run(`${tool}-save`);
    if (nft === '' || !output.error?.includes('socket to ipset')) return output;
    let text = '';
    for (const [, table = ''] of tablesOf(tool, nft)) {
      text += (await this.#run(`${tool}-save`, '-t', table)).text;
    }
    return { ...output, text, error: null };
  }

  async #listLegacy(tool: string, legacy: LegacyIptables): Promise<string> {
    const { text, error } = await this.#run(`${tool}-legacy-save`);
    if (error === null) return text;
    const lines: string[] = [];
    await inSlices(legacy.listing(), (line) => lines.push(line));
    return `${lines.join('\n')}\n`;
  }

  #run(file: string, ...args: readonly string[]): Promise<ToolOutput> {
    return toolOutput(file, args, this.#stopped.signal);
  }
}

/** Whether nftables has a base chain that these listings lack. */
function hasUnsavedChains(saved: RulesetTexts['saved']): boolean {
  return listBaseChains().some(({ family, table, name }) => {
    if (table === 'keepalived' || isOwnTable(table)) return false;
    const text = saved[`${family}tables`] ?? '';
    const isWhole = text.includes('(nf_tables)') && !text.includes(`# Table \`${table}'`);
    return !(isWhole && text.includes(`\n*${table}\n`) && text.includes(`\n:${name} `));
  });
}

/** The tables of iptables-nft in a listing of nft, each with its name. */
function tablesOf(tool: string, nft: string): RegExpExecArray[] {
  const head = `^table ${tool.replace('tables', '')} (filter|nat|mangle|raw|security) \\{`;
  return [...nft.matchAll(new RegExp(`${head}.*?^\\}`, 'gms'))];
}

/** nft cannot show the options of every match of iptables-nft. */
function hasUntranslatedRules(tool: string, nft: string): boolean {
  return tablesOf(tool, nft).some(([table]) =>
    /^\t\t(?:[^"\n]|"[^"\n]*")*?(?:\bxt |# )/m.test(table),
  );
}
