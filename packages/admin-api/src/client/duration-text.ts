/** `0.4 s`, `26 s`, `15 min`, `3 h` or `12 days`. */
export function durationText(ms: number, round: (value: number) => number = Math.round): string {
  const seconds = ms / 1_000;
  if (seconds < 10) return `${round(ms / 100) / 10} s`;
  if (seconds < 180) return `${round(seconds)} s`;
  if (seconds < 3 * 3_600) return `${round(seconds / 60)} min`;
  if (seconds < 3 * 86_400) return `${round(seconds / 3_600)} h`;
  return `${round(seconds / 86_400)} days`;
}

/** The measured outage of a failover is an upper bound. */
export function outageText(outageMs: number): string {
  return `up to ${durationText(outageMs, Math.ceil)}`;
}
