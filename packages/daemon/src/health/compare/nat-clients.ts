import { forwardingStandbys, type NodeStatus } from '@raftwall/replicator';
import type { DaemonConfig } from '../../config/options.ts';
import {
  type AddressSpan,
  addressSpan,
  intersect,
  type SourceNatRule,
} from '../../setup/source-nat.ts';

/** A traffic group. Its clients send their packets to its MASTER, so only that firewall gives them NAT ports. */
export interface Gateway {
  readonly master: string;
  readonly vips: readonly string[];
  /** The prefixes of its `select`, without the VIPs. */
  readonly networks: readonly string[];
}

/** The matches that divide the clients, in the syntax of iptables and nft. */
const sourceMatch = /(?<!\S|! )(?:-s|--src-range|ip6? saddr) (\{[^}]*\}|[^\s!]+)/;
const interfaceMatch = /\biif(?:name)? "[^"*]+"/;
const otherMatch = /(?<!\S)(?:-s|--match-set|--mark|saddr|iif\w*|mark) /;
const target = /(?:^| )(?:-j|snat|masquerade)\b.*/;

/** Empty unless the VIPs of several groups alone decide which firewall forwards a packet. */
export function gatewaysOf(
  { vrrp, routing }: DaemonConfig,
  status: NodeStatus,
): readonly Gateway[] {
  const isRouted = forwardingStandbys(status).length > 0;
  if (vrrp === null || vrrp.groups.length < 2 || routing || isRouted) return [];
  return vrrp.groups.map(({ name, select, virtualAddresses: vips }) => ({
    master: status.groups.find((it) => it.name === name)?.active ?? `group ${name}`,
    vips,
    networks: select?.prefixes.filter((it) => !vips.includes(it.replace(/\/(32|128)$/, ''))) ?? [],
  }));
}

/**
 * For each NAT rule of one firewall, where its clients enter the cluster: at MASTERs, or at an interface.
 * Rules whose clients all enter at one place cannot give out a port twice.
 */
export function entrancesOf(
  rules: readonly SourceNatRule[],
  gateways: readonly Gateway[],
): readonly (readonly string[])[] {
  const places = gateways.map((it) => ({
    master: it.master,
    vips: spansOf(it.vips),
    networks: spansOf(it.networks),
  }));
  const owners = rules.map(({ addresses }) =>
    places.find(({ vips, networks }) => touch(spansOf(addresses ?? []), [...vips, ...networks])),
  );
  const hasAddressEach = new Set(owners.filter(Boolean)).size > 1;
  const namesClients = rules.some(({ text }) => /\d[.:]/.test(sourceMatch.exec(text)?.[1] ?? ''));
  /** The sources of the rules so far, by their other matches. */
  const taken = new Map<string, readonly AddressSpan[]>();
  return rules.map(({ text, family }, at) => {
    const sources = sourceMatch.exec(text)?.[1]?.match(/[^\s{},]+/g) ?? [];
    const rest = text.replace(sourceMatch, '').replace(target, '').replaceAll(' ', '');
    const earlier = taken.get(rest) ?? [];
    taken.set(rest, [...earlier, ...spansOf(sources)]);
    // Where no rule has the addresses of its clients, it is not known which are left for this one.
    const isForAll = namesClients && sources.length === 0 && !otherMatch.test(text);
    const clients = spansOf(isForAll ? [family === 4 ? '0.0.0.0/0' : '::/0'] : sources);
    const reached = places.filter(({ networks }) => touch(networks, clients));
    const left = reached.filter(({ networks }) =>
      networks.some((it) => touch([it], clients) && !cover(earlier, it)),
    );
    if (reached.length > 0) return left.map(({ master }) => master);
    const owner = hasAddressEach ? owners[at]?.master : undefined;
    const only = owner ?? interfaceMatch.exec(text)?.[0];
    return only === undefined ? gateways.map(({ master }) => master) : [only];
  });
}

function spansOf(texts: readonly string[]): readonly AddressSpan[] {
  return texts.flatMap((it) => addressSpan(it) ?? []);
}

function touch(left: readonly AddressSpan[], right: readonly AddressSpan[]): boolean {
  return left.some((a) => right.some((b) => a.family === b.family && intersect(a, b)));
}

function cover(sources: readonly AddressSpan[], { family, first, last }: AddressSpan): boolean {
  return sources.some((it) => it.family === family && it.first <= first && it.last >= last);
}
