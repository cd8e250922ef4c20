import { networkInterfaces } from 'node:os';
import type { DraftConfig } from './draft.ts';
import { canonicalIp, isLoopback, isWildcard, splitZone } from './ip.ts';
import { type Endpoint, endpointOf } from './net-fields.ts';
import type { DaemonConfig } from './options.ts';

/** `node.listen` with its defaults; undefined if a key that it depends on has an error. */
export function peerListen({ cluster, node }: DraftConfig): Endpoint | undefined {
  const own = cluster?.members?.find(({ id }) => id === node?.id)?.address;
  const model = own ?? cluster?.members?.[0]?.address;
  if (model === undefined || node?.listen === undefined) return undefined;
  if (node.listen !== null) return endpointOf(node.listen.host, node.listen.port || model.port);
  return own ?? endpointOf(model.host.includes(':') ? '::' : '0.0.0.0', model.port);
}

/** Whether the kernel refuses to listen on both. */
export function collide(left: Endpoint, right: Endpoint): boolean {
  const covers = ({ host }: Endpoint, other: Endpoint): boolean =>
    host === other.host || host === '::' || (host === '0.0.0.0' && !other.host.includes(':'));
  return left.port === right.port && (covers(left, right) || covers(right, left));
}

/**
 * The interface of this machine through which a member with a link-local address is reached. The zone in the replicated member list
 * may be the name of another machine's interface.
 */
export function zoneOfPeer({ cluster, node }: DaemonConfig, peer: string): string | null {
  const listed = cluster.members.filter(({ id }) => id === peer);
  const endpoints = [node.listen, ...[...listed, ...cluster.members].map((it) => it.address)];
  return endpoints.map(({ host }) => splitZone(host).zone).find((zone) => zone !== null) ?? null;
}

/** Addresses to listen on that this machine lacks. They are no errors: a file may be checked on another machine. */
export function listenWarnings({ node, api }: DaemonConfig): string[] {
  const present = Object.entries(networkInterfaces()).flatMap(([device, all]) =>
    (all ?? []).flatMap(({ address }) => [canonicalIp(address), `${address}%${device}`]),
  );
  const keys = { "this node's address": node.listen, 'api.listen': api.listen };
  return Object.entries(keys).flatMap(([key, endpoint]) => {
    const host = endpoint?.host ?? '::';
    if (isWildcard(host) || isLoopback(host) || present.includes(host)) return [];
    return `${key} is ${host}, which is on no running interface of this machine: raftwalld cannot be reached there, and exits if the address is missing at its first start`;
  });
}
