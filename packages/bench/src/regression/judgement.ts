import { median } from '../report/statistics.ts';

const pairs = 5;

/** What costs what in terms of something else, by name: smaller is better. */
export type Ratios = Readonly<Record<string, number>>;

/** The ratios of a release, and how much one may grow before it counts as a regression. */
export interface Baseline {
  /** 0.25: by a quarter. */
  readonly tolerance: number;
  readonly ratios: Ratios;
}

/** One ratio, compared. */
export interface WriteResult {
  readonly name: string;
  readonly baseline: number | null;
  readonly measured: number;
  /** `new`: the baseline does not know it; `better`: by more than the tolerance, so that the baseline should follow. */
  readonly outcome: 'regressed' | 'level' | 'better' | 'new';
}

/** The ratio of a workload, by its name. */
export type Measure = (name: string) => Promise<number>;

/** The baseline's program and the present one. */
interface Programs {
  readonly before: Measure;
  readonly now: Measure;
  readonly onBegin: (name: string) => void;
}

/** Measures both in turns and compares the medians: single runs of one program differ by more than the tolerance. */
export async function judgeInPairs(
  baseline: Baseline,
  names: Iterable<string>,
  programs: Programs,
): Promise<readonly WriteResult[]> {
  const ratios = { ...baseline.ratios };
  const measured: Record<string, number> = {};
  for (const name of names) {
    programs.onBegin(name);
    const before: number[] = [];
    const now: number[] = [];
    for (let pair = 0; pair < pairs; pair += 1) {
      if (name in ratios) before.push(await programs.before(name));
      now.push(await programs.now(name));
    }
    if (name in ratios) ratios[name] = median(before);
    measured[name] = median(now);
  }
  return judge({ ...baseline, ratios }, measured);
}

/** Compares what was measured with the baseline. @throws {Error} If the baseline has a ratio that was not measured. */
export function judge({ tolerance, ratios }: Baseline, measured: Ratios): readonly WriteResult[] {
  const missing = Object.keys(ratios).filter((name) => !(name in measured));
  if (missing.length > 0) throw new Error(`not measured any more: ${missing.join('; ')}`);
  return Object.entries(measured).map(([name, value]) => {
    const baseline = ratios[name] ?? null;
    return { name, baseline, measured: value, outcome: outcomeOf(baseline, value, tolerance) };
  });
}

function outcomeOf(
  baseline: number | null,
  measured: number,
  tolerance: number,
): WriteResult['outcome'] {
  if (baseline === null) return 'new';
  if (measured > baseline * (1 + tolerance)) return 'regressed';
  return measured < baseline / (1 + tolerance) ? 'better' : 'level';
}
