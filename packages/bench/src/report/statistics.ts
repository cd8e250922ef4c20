/** The value below which that share of a sorted list lies. */
function quantile(sorted: readonly number[], share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))]!;
}

/** The upper one of the two in the middle of an even number. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right);
  return quantile(sorted, 0.5);
}

export function mean(values: readonly number[]): number {
  return values.reduce((sum, it) => sum + it) / values.length;
}
