/** One series of a scrape. */
interface Series {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** A bucket of a histogram: how many observations were at most `upTo`. */
export interface Bucket {
  readonly upTo: number;
  readonly count: number;
}

/** One answer of `GET /metrics`, in Prometheus' text format. */
export class Scrape {
  readonly #series = new Map<string, Series[]>();

  constructor(text: string) {
    for (const line of text.split('\n')) this.#read(line);
  }

  /** Over all series of the name; null if there is none. */
  sum(name: string): number | null {
    return this.#series.get(name)?.reduce((sum, { value }) => sum + value, 0) ?? null;
  }

  /** Of a histogram, summed over its series, lowest first; empty if there is none. */
  buckets(name: string): Bucket[] {
    const counts = new Map<number, number>();
    for (const { labels, value } of this.#series.get(`${name}_bucket`) ?? []) {
      const upTo = numberOf(labels['le'] ?? '');
      counts.set(upTo, (counts.get(upTo) ?? 0) + value);
    }
    return [...counts].map(([upTo, count]) => ({ upTo, count })).sort((a, b) => a.upTo - b.upTo);
  }

  #read(line: string): void {
    const match = /^(\w+)(?:\{(.*)\})? (\S+)/.exec(line);
    if (match === null) return;
    const [, name = '', labels = '', value = ''] = match;
    const pairs = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)];
    const series = this.#series.get(name) ?? [];
    series.push({
      labels: Object.fromEntries(pairs.map(([, key = '', text = '']) => [key, text])),
      value: numberOf(value),
    });
    this.#series.set(name, series);
  }
}

function numberOf(text: string): number {
  return text === '+Inf' ? Number.POSITIVE_INFINITY : Number(text);
}

/**
 * The quantile of what was observed between two scrapes, by linear interpolation within a bucket, as PromQL's `histogram_quantile`.
 * @returns null if nothing was observed
 */
export function quantileBetween(
  before: readonly Bucket[],
  after: readonly Bucket[],
  quantile: number,
): number | null {
  const earlier = new Map(before.map(({ upTo, count }) => [upTo, count]));
  const buckets = after.map(({ upTo, count }) => ({
    upTo,
    count: count - (earlier.get(upTo) ?? 0),
  }));
  const total = buckets.at(-1)?.count ?? 0;
  if (total <= 0) return null;
  const rank = quantile * total;
  const at = buckets.findIndex(({ count }) => count >= rank);
  const bucket = buckets[at];
  const below = buckets[at - 1] ?? { upTo: 0, count: 0 };
  if (bucket === undefined || bucket.upTo === Number.POSITIVE_INFINITY) return below.upTo;
  const share = (rank - below.count) / (bucket.count - below.count || 1);
  return below.upTo + share * (bucket.upTo - below.upTo);
}
