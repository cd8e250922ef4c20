// Parts of sentences, for every package that writes some. It imports nothing, and runs in browsers too.

/** `fw1`, `fw1 and fw2`, `fw1, fw2 and fw3`. `Intl.ListFormat` would slow each start down, because it loads its data first. */
export function listText(names: readonly string[], conjunction: 'and' | 'or' = 'and'): string {
  if (names.length < 2) return names.join('');
  return `${names.slice(0, -1).join(', ')} ${conjunction} ${names.at(-1)}`;
}

/** `1 flow`, `2 flows`. */
export function pluralText(count: number, noun: string, countText = String(count)): string {
  return `${countText} ${noun}${count === 1 ? '' : 's'}`;
}

/** `28 protected, 12 unproven`. Counts of 0 are left out. */
export function sessionsText(counts: Readonly<Record<string, number>>): string {
  const present = Object.entries(counts).filter(([, count]) => count > 0);
  return present.map(([protection, count]) => `${count} ${protection}`).join(', ');
}

/** Replaces line breaks and other control characters by a space. */
export function oneLine(text: string): string {
  return text.replace(/\p{Cc}+/gu, ' ');
}
