/** How nft prints an extension of iptables that it cannot translate. Before 1.0.6 it is a comment. */
const extension = /"[^"]*"|(?:\bxt (?:match|target|watcher) "?|# xt_)(\w+)"?/g;
const withoutEffect = /^(?:comment|log|nflog|trace)$/i;

function extensionsOf(line: string): string[] {
  if (!line.startsWith('chain ') || !line.includes(' xt')) return [];
  return [...line.matchAll(extension)].flatMap(([, name]) => name ?? []);
}

/** Whether a line of nft stands for a rule of iptables, and lacks some of its options. */
export function isUntranslated(line: string): boolean {
  return extensionsOf(line).length > 0;
}

/** The extensions whose options are missing in these lines, and can affect a packet. It yields after each line. */
export function* unreadExtensions(
  lines: readonly string[],
  isIgnored: (line: string) => boolean,
): Generator<void, string[]> {
  const names = new Set<string>();
  for (const line of lines) {
    for (const name of extensionsOf(line))
      if (!withoutEffect.test(name) && !isIgnored(line)) names.add(name);
    yield;
  }
  return [...names].sort();
}
