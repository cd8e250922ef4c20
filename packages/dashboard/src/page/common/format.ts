/** Numbers and times as the page writes them. */

import { durationText, pluralText as plainPluralText } from '@raftwall/admin-api/client';

const counts = new Intl.NumberFormat('en');
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 });

/** 1234567 is `1,234,567`. */
export const countText = (count: number): string => counts.format(count);

/** 1234567 is `1.2M`. */
export const compactText = (count: number): string => compact.format(count);

/** 0.9996 is `99.9 %`: rounded down, so that `100 %` means all. */
export const percentText = (share: number): string => `${Math.floor(share * 1000 + 1e-9) / 10} %`;

/** `1 flow`, `2,000 flows`. */
export function pluralText(count: number, noun: string): string {
  return plainPluralText(count, noun, countText(count));
}

/** Milliseconds with the unit that keeps it short: `0.8 ms`, `240 ms`, `3.2 s`. */
export function latencyText(durationMs: number): string {
  if (durationMs >= 1000) return durationText(durationMs);
  return durationMs >= 10 || durationMs === 0
    ? `${Math.round(durationMs)} ms`
    : `${durationMs.toFixed(1)} ms`;
}

/** Seconds that a flow has left: `29s`, `5m 2s`, `4d 23h`. */
export function remainingText(seconds: number): string {
  const units = [
    ['d', Math.floor(seconds / 86_400)],
    ['h', Math.floor(seconds / 3600) % 24],
    ['m', Math.floor(seconds / 60) % 60],
    ['s', Math.floor(seconds) % 60],
  ] as const;
  const first = units.findIndex(([, amount]) => amount > 0);
  if (first === -1) return '0s';
  const shown = units.slice(first, first + 2).filter(([, amount]) => amount > 0);
  return shown.map(([unit, amount]) => `${amount}${unit}`).join(' ');
}

/** Local time of day, `14:03:07`. */
export function clockText(atMs: number): string {
  const date = new Date(atMs);
  const parts = [date.getHours(), date.getMinutes(), date.getSeconds()];
  return parts.map((part) => String(part).padStart(2, '0')).join(':');
}

/** Local date and time, `2026-01-02 14:03:07`. */
export function dateTimeText(atMs: number): string {
  const date = new Date(atMs);
  const [month, day] = [date.getMonth() + 1, date.getDate()].map((it) =>
    String(it).padStart(2, '0'),
  );
  return `${date.getFullYear()}-${month}-${day} ${clockText(atMs)}`;
}

/** An address with its port; IPv6 in brackets. */
export function endText(address: string, port?: number): string {
  if (port === undefined) return address;
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

const weekdays = new Intl.DateTimeFormat('en', { weekday: 'long' });

/** Local date, `Friday, 2026-01-02`. */
export function dayText(atMs: number): string {
  return `${weekdays.format(atMs)}, ${dateTimeText(atMs).split(' ')[0]}`;
}

/** `a, b and 7 more`. */
export function shortListText(names: readonly string[], max: number): string {
  const shown = names.slice(0, max).join(', ');
  return names.length > max ? `${shown} and ${countText(names.length - max)} more` : shown;
}

export function lastContactText(ageMs: number | null = null): string {
  return ageMs === null
    ? 'no contact since startup'
    : `last contact ${remainingText(ageMs / 1000)} ago`;
}

/** Without the API's name for the place of a parameter. */
export function errorText(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replace(/^querystring\//, '');
}

/** Escapes the characters that are invisible or reorder text. Tabs and line feeds are shown as spaces anyway. */
export function printable(text: string): string {
  return text.replaceAll(
    /(?![\t\n])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
    (it) => `\\u{${it.codePointAt(0)!.toString(16)}}`,
  );
}
