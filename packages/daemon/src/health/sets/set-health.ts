import { type Problem, problem } from '@raftwall/replicator';
import { type SetTable, type StoredSet, setId } from '@raftwall/replicator/sets';
import { type SetFault, type SetReport, swapRisk } from './set-report.ts';

/** A reload may remove a set for a moment, so a node that is ready stays so for this long. */
const staysReadyMs = 3_000;

export interface SetFacts {
  readonly node: string;
  readonly active: string | null;
  readonly table: SetTable;
  /** By the cluster's clock. */
  readonly nowMs: number;
}

/** What the reports of the sets mean for the status and for readiness. */
export class SetHealth {
  errors: ReadonlyMap<string, string> = new Map();
  problems: readonly Problem[] = [];
  /** The others have elements that this kernel cannot take. */
  #lacks: readonly { readonly text: string; readonly isLasting: boolean }[] = [];
  #sinceMs = new Map<string, number>();
  /** By set: when the last element of each earlier type expires. Their rows do not change, and may be many. */
  readonly #expiries = new Map<string, ReadonlyMap<string, number>>();

  lack(isReady: boolean): string | null {
    return this.#lacks.find(({ isLasting }) => isLasting || !isReady)?.text ?? null;
  }

  update(reports: readonly SetReport[], facts: SetFacts): void {
    const nowMs = performance.now();
    const faults = reports.flatMap((report) => {
      const { name } = report;
      const fault = report.fault ?? typeFault(report, facts) ?? this.#earlierFault(report, facts);
      const sinceMs = this.#sinceMs.get(name) ?? nowMs;
      return fault ? { ...fault, name, sinceMs, isLasting: nowMs - sinceMs >= staysReadyMs } : [];
    });
    this.#sinceMs = new Map(faults.map(({ name, sinceMs }) => [name, sinceMs]));
    this.errors = new Map(faults.map(({ name, text }) => [name, text]));
    const advice = reports
      .filter(({ risksSwaps }) => risksSwaps)
      .map(({ name }) => ({ name, code: 'set-swap-may-fail', text: swapRisk }) as const);
    const unsaved = reports.flatMap(({ name, unsaved: cause }) => {
      const text = `has changes that a power loss would undo: ${cause}`;
      return cause === undefined ? [] : ({ name, code: 'set-not-saved', text } as const);
    });
    this.problems = [...faults, ...advice, ...unsaved].map(({ code, name, text }) =>
      problem(code, facts.node, `On ${facts.node}, the set ${name} ${text}.`, {
        reason: name.startsWith('nft ') ? 'nft' : 'ipset',
      }),
    );
    this.#lacks = faults
      .filter(
        ({ code, name }) =>
          (code === 'set-missing' || code === 'set-type-differs') && hasElements(name, facts),
      )
      .map(({ name, text, isLasting }) => ({ text: `the set ${name} ${text}`, isLasting }));
  }

  #earlierFault({ name, type, isLoading }: SetReport, { table, nowMs }: SetFacts): SetFault | null {
    const known = this.#expiries.get(name);
    const expiries = new Map(
      table.earlierTypes(name).map(([it, set]) => [it, known?.get(it) ?? lastExpiry(set)]),
    );
    this.#expiries.set(name, expiries);
    const [earlier] = [...expiries].find(([it, atMs]) => it !== type && atMs > nowMs) ?? [];
    if (earlier === undefined || isLoading) return null;
    const text = `lacks the elements that it had with the type "${earlier}"`;
    return { code: 'set-incomplete', text };
  }
}

function lastExpiry({ rows }: StoredSet): number {
  let lastMs = 0;
  for (const { expiresMs } of rows.values()) lastMs = Math.max(lastMs, expiresMs);
  return lastMs;
}

function typeFault(
  { name, type }: SetReport,
  { node, active, table }: SetFacts,
): { code: 'set-type-differs'; text: string } | null {
  const theirs = active === null || active === node ? '' : table.typeOn(active, name);
  if (theirs === '' || type === '' || theirs === type) return null;
  return { code: 'set-type-differs', text: `has the type "${type}", but on ${active} "${theirs}"` };
}

function hasElements(name: string, { node, active, table, nowMs }: SetFacts): boolean {
  const rows = table.sets.get(setId(name, table.typeOn(active ?? node, name)))?.rows.values() ?? [];
  for (const { expiresMs } of rows) if (expiresMs > nowMs) return true;
  return false;
}
