import { UsageError } from './errors.ts';

const unitSeconds: Readonly<Record<string, number>> = {
  s: 1,
  m: 60,
  h: 3_600,
  d: 86_400,
  w: 604_800,
};
const timePattern =
  /^(?:(?<date>\d{4}-\d\d-\d\d)(?:[ T]|$))?(?:(?<hours>\d\d?):(?<minutes>\d\d)(?::(?<seconds>\d\d)(?<fraction>\.\d+)?)?(?<zone>Z|[+-]\d\d:?\d\d)?)?$/;

export interface PeriodOptions {
  readonly since?: string;
  readonly until?: string;
}

/** Of a text such as `15m` or `1h30m`; null for any other. */
export function durationSeconds(text: string): number | null {
  if (!/^(\d+(\.\d+)?[smhdw])+$/.test(text)) return null;
  const parts = [...text.matchAll(/([\d.]+)(\w)/g)];
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * unitSeconds[unit!]!, 0);
}

/**
 * A time of day is its last occurrence. For `until` beside a date or time in `since`, it is the first one after that. `until` includes the
 * whole day, minute or second that it names.
 *
 * @throws {UsageError}
 */
export function periodOf(
  { since, until }: PeriodOptions,
  nowMs: number = Date.now(),
): { readonly sinceMs?: number; readonly untilMs?: number } {
  const period: { sinceMs?: number; untilMs?: number } = {};
  if (since !== undefined) period.sinceMs = Math.max(0, spanOf('--since', since, nowMs).firstMs);
  if (until === undefined) return period;
  const isSinceDuration = durationSeconds(since?.trim() ?? '') !== null;
  const afterMs = isSinceDuration ? undefined : period.sinceMs;
  period.untilMs = Math.max(0, spanOf('--until', until, nowMs, afterMs).lastMs);
  if (period.untilMs < (period.sinceMs ?? 0))
    throw new UsageError(`--until ${until} is before --since ${since}`);
  return period;
}

/** `2027-01-02`, in the local time zone. */
export function localDate(time: Date): string {
  return `${time.getFullYear()}-${twoDigits(time.getMonth() + 1)}-${twoDigits(time.getDate())}`;
}

/** `03:12:07`. */
export function localTime(time: Date): string {
  return [time.getHours(), time.getMinutes(), time.getSeconds()].map(twoDigits).join(':');
}

/** `UTC` or `UTC+05:30`. */
export function localZone(time: Date): string {
  const offset = time.getTimezoneOffset();
  if (offset === 0) return 'UTC';
  const minutes = Math.abs(offset);
  return `UTC${offset < 0 ? '+' : '-'}${twoDigits(Math.floor(minutes / 60))}:${twoDigits(minutes % 60)}`;
}

function twoDigits(value: number): string {
  return String(value).padStart(2, '0');
}

interface Span {
  readonly firstMs: number;
  readonly lastMs: number;
}

function spanOf(option: string, text: string, nowMs: number, afterMs?: number): Span {
  const seconds = durationSeconds(text.trim());
  if (seconds !== null) {
    const atMs = Math.round(nowMs - 1_000 * seconds);
    return { firstMs: atMs, lastMs: atMs };
  }
  const span = namedSpan(timePattern.exec(text.trim())?.groups ?? {}, nowMs, afterMs);
  if (span !== undefined && !Number.isNaN(span.firstMs)) return span;
  throw new UsageError(
    `${option} needs a duration (30m, 1h, 2d), a date (2027-01-31), a time of day (03:12), or a date and a time, not ${JSON.stringify(text)}`,
  );
}

function namedSpan(
  parts: Readonly<Record<string, string>>,
  nowMs: number,
  afterMs?: number,
): Span | undefined {
  const { date, hours, minutes, seconds, fraction = '', zone = '' } = parts;
  // `Date` would take February 30 for a day in March.
  if (date !== undefined && localDate(new Date(`${date}T12:00`)) !== date) return undefined;
  if (hours === undefined) {
    if (date === undefined) return undefined;
    return { firstMs: Date.parse(`${date}T00:00`), lastMs: Date.parse(`${date}T23:59:59.999`) };
  }
  const on = (day: string): Span => {
    const firstMs = Date.parse(
      `${day}T${hours.padStart(2, '0')}:${minutes}:${seconds ?? '00'}${fraction}${zone}`,
    );
    const lengthMs = seconds === undefined ? 60_000 : 1_000;
    return { firstMs, lastMs: fraction ? firstMs : firstMs + lengthMs - 1 };
  };
  if (date !== undefined) return on(date);
  const candidates = [-2, -1, 0, 1, 2].map((days) => {
    const day = new Date(afterMs ?? nowMs);
    day.setDate(day.getDate() + days);
    return on(localDate(day));
  });
  if (afterMs === undefined) return candidates.findLast((it) => it.firstMs <= nowMs);
  return candidates.find((it) => it.lastMs >= afterMs);
}
