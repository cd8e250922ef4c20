import { SocketAddress } from 'node:net';
import { crc32 } from 'node:zlib';

/** A table of legacy iptables in the kernel's format. */
export interface LegacyTable {
  readonly name: string;
  /** `struct ipt_getinfo`. */
  readonly info: Buffer;
  /** Each rule by its offset in the table, with its counters set to zero. */
  readonly rules: ReadonlyMap<number, Buffer>;
}

// `struct ipt_entry` and `struct ip6t_entry`, on 64-bit machines.
const IPV4 = { addressBytes: 4, protocolAt: 80, flagsAt: 82, entryBytes: 112 };
const IPV6 = { addressBytes: 16, protocolAt: 128, flagsAt: 131, entryBytes: 168 };
const INFO = { hooksAt: 32, startsAt: 36, policiesAt: 56 } as const;
const HOOKS = ['PREROUTING', 'INPUT', 'FORWARD', 'OUTPUT', 'POSTROUTING'];
const VERDICTS: Readonly<Record<number, string>> = { 1: 'DROP', 2: 'ACCEPT', 5: 'RETURN' };
const EXTENSION_HEADER_BYTES = 32;

type Layout = typeof IPV4;

interface Extension {
  readonly name: string;
  readonly revision: number;
  readonly data: Buffer;
}

/**
 * The lines of a table in the style of iptables-legacy-save, which needs CAP_NET_RAW. The options of most matches and targets appear
 * as a checksum.
 */
export function* legacyListing(
  { name, info, rules }: LegacyTable,
  isIpv6: boolean,
): Generator<string> {
  const layout = isIpv6 ? IPV6 : IPV4;
  const [starts, policies] = [new Map<number, string>(), new Set<number>()];
  for (const [hook, chain] of HOOKS.entries()) {
    if ((info.readUInt32LE(INFO.hooksAt) & (1 << hook)) === 0) continue;
    starts.set(info.readUInt32LE(INFO.startsAt + 4 * hook), chain);
    policies.add(info.readUInt32LE(INFO.policiesAt + 4 * hook));
  }
  // A rule with the target ERROR has the name of the chain that follows it.
  const isHead = (rule: Buffer): boolean => textAt(rule, layout.entryBytes + 2) === 'ERROR';
  for (const [at, rule] of rules) {
    if (isHead(rule))
      starts.set(at + rule.length, textAt(rule, layout.entryBytes + EXTENSION_HEADER_BYTES));
  }
  yield `*${name}`;
  let chain = '';
  for (const [at, rule] of rules) {
    chain = starts.get(at) ?? chain;
    if (isHead(rule)) continue;
    const matches = extensionsOf(rule, layout);
    const target = targetText(matches.pop()!, starts, layout);
    const words = [
      ...headerWords(rule, layout),
      ...matches.map((it) => `-m ${extensionText(it, layout)}`),
    ];
    yield policies.has(at)
      ? `:${chain} ${target}`
      : ['-A', chain, ...words, '-j', target].join(' ');
  }
  yield 'COMMIT';
}

function extensionsOf(rule: Buffer, { entryBytes }: Layout): Extension[] {
  const found: Extension[] = [];
  for (let at = entryBytes; at < rule.length; ) {
    const dataAt = at + EXTENSION_HEADER_BYTES;
    const end = Math.max(dataAt, at + rule.readUInt16LE(at));
    found.push({
      name: textAt(rule, at + 2),
      revision: rule[dataAt - 1]!,
      data: rule.subarray(dataAt, end),
    });
    at = end;
  }
  return found;
}

function headerWords(rule: Buffer, { addressBytes: size, protocolAt, flagsAt }: Layout): string[] {
  const prefix = (at: number): string => {
    const mask = rule.subarray(at + 2 * size, at + 3 * size);
    const bits = mask.reduce((sum, byte) => sum + byte.toString(2).replaceAll('0', '').length, 0);
    return bits === 0 ? '' : `${addressText(rule.subarray(at, at + size))}/${bits}`;
  };
  const options = [
    ['-s', prefix(0), 0x08],
    ['-d', prefix(size), 0x10],
    ['-i', textAt(rule, 4 * size), 0x01],
    ['-o', textAt(rule, 4 * size + 16), 0x02],
    ['-p', rule.readUInt16LE(protocolAt), 0x40],
    ['--flags', rule[flagsAt], 0x20],
  ] as const;
  return options.flatMap(([option, value, inverse]) =>
    value ? `${rule[flagsAt + 1]! & inverse ? '! ' : ''}${option} ${value}` : [],
  );
}

function targetText(
  target: Extension,
  starts: ReadonlyMap<number, string>,
  layout: Layout,
): string {
  if (target.name !== '') return extensionText(target, layout);
  const verdict = target.data.readInt32LE();
  return VERDICTS[-verdict] ?? starts.get(verdict) ?? 'CONTINUE';
}

function extensionText(extension: Extension, layout: Layout): string {
  const { name, data } = extension;
  if (name === 'SNAT' || name === 'MASQUERADE') return sourceNatText(extension, layout);
  if (name === 'comment') return `comment --comment ${JSON.stringify(textAt(data, 0))}`;
  // These name an ipset by an index, which depends on the order of creation.
  if (name === 'SET') return name;
  const checksum = `#${crc32(name === 'set' ? data.subarray(2) : data).toString(16)}`;
  const hasPort =
    (name === 'tcp' || name === 'udp') && data.readUInt16LE(4) === data.readUInt16LE(6);
  return `${name} ${hasPort ? `--dport ${data.readUInt16LE(4)} ` : ''}${checksum}`;
}

/** The data is `struct nf_nat_ipv4_multi_range_compat` or `struct nf_nat_range`. */
function sourceNatText({ name, revision, data }: Extension, { addressBytes }: Layout): string {
  const [firstAt, lastAt, portsAt] =
    addressBytes === 4 && revision === 0 ? [8, 12, 16] : [4, 20, 36];
  const [first, last] = [data.readUInt16BE(portsAt), data.readUInt16BE(portsAt + 2)];
  if (name === 'MASQUERADE') return last === 0 ? name : `${name} --to-ports ${first}-${last}`;
  const ends = [firstAt, lastAt].map((at) => addressText(data.subarray(at, at + addressBytes)));
  const pool = [...new Set(ends)].join('-');
  if (last === 0) return `SNAT --to-source ${pool}`;
  return `SNAT --to-source ${addressBytes === 4 ? pool : `[${pool}]`}:${first}-${last}`;
}

function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.');
  const address = bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
  return new SocketAddress({ address, family: 'ipv6' }).address;
}

function textAt(bytes: Buffer, at: number): string {
  return bytes.toString('latin1', at, bytes.indexOf(0, at));
}
