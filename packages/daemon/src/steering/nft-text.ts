export type IpFamily = 'ip' | 'ip6';

export interface Chain {
  /** Without it, the chain is in the netdev table. */
  readonly family?: IpFamily;
  readonly name: string;
  readonly hook?: string;
  readonly rules: readonly string[];
}

export function ofFamily(addresses: readonly string[], family: IpFamily): readonly string[] {
  return addresses.filter((it) => it.includes(':') === (family === 'ip6'));
}

export function setOf(values: readonly (string | number)[]): string {
  return `{ ${[...new Set(values)].join(', ')} }`;
}

/** nft has no empty anonymous set. */
export function forAny(
  values: readonly (string | number)[],
  line: (set: string) => string,
): string[] {
  return values.length === 0 ? [] : [line(setOf(values))];
}

export function block(head: string, lines: readonly string[]): string {
  return `${head} {\n${lines.join('\n')}\n}`;
}
