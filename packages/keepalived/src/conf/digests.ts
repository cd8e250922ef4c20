import { createHash } from 'node:crypto';
import type { KeepalivedSource } from './conf.ts';
import type { Statement } from './statements.ts';

/** What a configuration means to keepalived. Comments, spacing and the division into files do not count. */
export interface ConfDigests {
  /** Of the VIPs of each instance. */
  readonly vips: string;
  /** Of everything whose change can move the VIPs at a reload. */
  readonly rest: string;
}

export function digestsOf({ conf, top }: KeepalivedSource): ConfDigests {
  const vips = conf.instances.map(({ name }) => [name, vipListsOf(top, name).map(textOf)]);
  // keepalived tracks the interface of each VIP.
  const devices = conf.instances.map(({ addresses }) =>
    [...new Set(addresses.map(({ device }) => device))].toSorted(),
  );
  const free = conf.instances.flatMap(({ name, version }) =>
    // In version 2, a firewall drops the adverts that have another list than its own, and becomes MASTER.
    vipListsOf(top, name).filter(({ keyword }) => version !== 2 || keyword.endsWith('_excluded')),
  );
  const restOf = (statements: readonly Statement[]): unknown =>
    statements
      .filter((it) => !free.includes(it))
      .map(({ keyword, words, body }) => [keyword, words, restOf(body)]);
  return { vips: digestOf(vips), rest: digestOf([restOf(top), devices]) };
}

function vipListsOf(top: readonly Statement[], instance: string): readonly Statement[] {
  return top
    .filter(({ keyword, words }) => keyword === 'vrrp_instance' && words[0] === instance)
    .flatMap(({ body }) => body)
    .filter(({ keyword }) => keyword.startsWith('virtual_ipaddress'));
}

function textOf({ keyword, words, body }: Statement): unknown {
  return [keyword, words, body.map(textOf)];
}

function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex');
}
