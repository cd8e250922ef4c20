import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { overlap, parsePrefix, parsePrefixes } from '../config/ip.ts';
import type { SteeringOptions } from '../config/steering-options.ts';

interface Route {
  readonly name: string;
  readonly hasGateway: boolean;
  readonly prefix: string;
}

/** Of IPv4 and of IPv6; null for a table with more than about 200 routes. */
export type RouteTables = readonly (readonly Route[] | null)[];

const RTF_GATEWAY = 2;
const networksMax = 400;
const hex = (text = ''): number => Number.parseInt(text, 16);
const page = Buffer.alloc(32 * 1024);

export function readRoutes(): RouteTables {
  return [
    readTable('route', 1, (it) => ({
      name: it[0]!,
      hasGateway: (hex(it[3]) & RTF_GATEWAY) !== 0,
      prefix: `${Buffer.from(it[1]!, 'hex').reverse().join('.')}/${hex(it[7]).toString(2).replaceAll('0', '').length}`,
    })),
    readTable('ipv6_route', 0, (it) => ({
      name: it[9]!,
      hasGateway: (hex(it[8]) & RTF_GATEWAY) !== 0,
      prefix: `${it[0]!.match(/..../g)!.join(':')}/${hex(it[1])}`,
    })),
  ];
}

/** One bit for each address family and side that has a route through a gateway. A large table counts as having both. */
export function gatewaysOf(tables: RouteTables, { inside, outside }: SteeringOptions): number {
  const bits = tables.flatMap((routes) =>
    [inside, outside].map(
      (side) => routes?.some((it) => it.hasGateway && side.includes(it.name)) ?? true,
    ),
  );
  return bits.reduce((all, bit) => 2 * all + Number(bit), 0);
}

/** Each change of the list loads the rules again, so it keeps the networks whose routes are gone. With too many, it has all addresses. */
export function withInsideNetworks(
  known: readonly string[],
  tables: RouteTables,
  { inside }: SteeringOptions,
): readonly string[] {
  const all = ['0.0.0.0/0', '::/0'];
  const found = tables.flatMap(
    (routes, at) =>
      routes?.flatMap((it) => (inside.includes(it.name) ? it.prefix : [])) ?? all[at]!,
  );
  const networks = [...known];
  const prefixes = [...parsePrefixes(known)];
  const added = found
    .filter((it) => !known.includes(it))
    .map((text) => ({ text, ...parsePrefix(text)! }));
  for (const it of added.sort((a, b) => a.bits - b.bits)) {
    if (prefixes.some((wider) => wider.bits <= it.bits && overlap(wider, it))) continue;
    networks.push(it.text);
    prefixes.push(it);
  }
  if (networks.length === known.length) return known;
  return networks.length > networksMax ? all : networks.sort();
}

function readTable(
  name: string,
  headLines: number,
  routeOf: (columns: string[]) => Route,
): Route[] | null {
  const file = `/proc/thread-self/net/${name}`;
  const text = existsSync(file) ? readStart(file) : '';
  if (text.length === page.length) return null;
  return text
    .split('\n')
    .slice(headLines, -1)
    .map((line) => routeOf(line.split(/\s+/)));
}

function readStart(file: string): string {
  const fd = openSync(file, 'r');
  try {
    let length = 0;
    for (let read = 1; read > 0 && length < page.length; length += read)
      read = readSync(fd, page, length, page.length - length, null);
    return page.toString('latin1', 0, length);
  } finally {
    closeSync(fd);
  }
}
