import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import type { SteeringOptions } from '../config/steering-options.ts';

const RTF_GATEWAY = 2;
/** With the columns of the interface and the flags. */
const tables = [
  { file: '/proc/thread-self/net/route', name: 0, flags: 3 },
  { file: '/proc/thread-self/net/ipv6_route', name: 9, flags: 8 },
] as const;
/** About 200 routes. A firewall with more counts as having gateways on both sides. */
const page = Buffer.alloc(32 * 1024);

/** One bit for each address family and side that has a route through a gateway. */
export function readGateways({ inside, outside }: SteeringOptions): number {
  const bits = tables.flatMap(({ file, name, flags }) => {
    const text = existsSync(file) ? readStart(file) : '';
    const rows = text.split('\n').map((line) => line.split(/\s+/));
    const used = rows.filter((it) => Number.parseInt(it[flags] ?? '', 16) & RTF_GATEWAY);
    return [inside, outside].map(
      (side) => text.length === page.length || used.some((it) => side.includes(it[name]!)),
    );
  });
  return bits.reduce((all, bit) => 2 * all + Number(bit), 0);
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
