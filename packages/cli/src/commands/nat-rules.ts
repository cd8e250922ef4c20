import { existsSync } from 'node:fs';
import { type AdminClient, RefusedError } from '@raftwall/admin-api/client';
import {
  addressSpan,
  intersect,
  type PortRange,
  type SourceNatRule,
  sourceNatOf,
} from '@raftwall/daemon/setup';
import type { Run } from '../context.ts';
import { statusAfterElection } from '../election-wait.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { type NatRequest, type NatTarget, parseNatRequest } from '../nat/nat-request.ts';
import { type NodeRange, planPorts } from '../nat/port-plan.ts';
import { iptablesRules, nftRules } from '../nat/rule-texts.ts';
import { jsonText, table } from '../output/table.ts';

export interface NatRulesOptions {
  readonly source: readonly string[];
  readonly masquerade?: boolean;
  readonly format: string;
  readonly node?: string;
  readonly ranges?: string;
}

const rangesDefault = 8;
const rangesMax = 64;
/** Unlike /sys/class/net, it shows this process's network namespace. */
const interfacesDirectory = '/proc/sys/net/ipv4/conf';

/** `nat-rules`: changes nothing, and stores nothing. */
export function natRules(
  name: string,
  addresses: readonly string[],
  options: NatRulesOptions,
): Run {
  const request = parseNatRequest(name, addresses, options);
  const { format } = options;
  if (format !== 'nft' && format !== 'iptables') {
    throw new UsageError(`--format must be nft or iptables, not ${JSON.stringify(format)}`);
  }
  return async ({ client, terminal, json, isOnThisMachine }) => {
    const status = await statusAfterElection(client);
    const firewalls = status.members.filter(({ witness }) => !witness).map(({ id }) => id);
    const node = options.node ?? status.node;
    if (!firewalls.includes(node)) {
      const next = `Give one of ${firewalls.join(', ')} with --node.`;
      throw new CommandError(`${JSON.stringify(node)} is not a firewall of this cluster`, next);
    }
    const count = rangeCount(options.ranges, firewalls.length);
    const isFresh = options.ranges !== undefined;
    const reported = status.quorum ? await loadedRanges(client, request) : new Map();
    const silent = firewalls.filter((id) => !reported.has(id));
    if (silent.length > 0 && !isFresh) {
      throw new CommandError(
        `The loaded NAT rules of ${silent.join(', ')} are unknown, so a new range could overlap theirs`,
        `Try again when raftwall status shows all members as reachable. Or give --ranges ${count}, and load the rules on every firewall.`,
      );
    }
    const ranges = planPorts(
      new Map(firewalls.map((id) => [id, reported.get(id) ?? null])),
      count,
      isFresh,
    );
    const own = ranges.find((it) => it.node === node)!;
    const head = heading(node, ranges);
    const rules = {
      nft: head + nftRules(request, own),
      iptables: head + iptablesRules(request, own),
    };
    await terminal.out(json ? jsonText({ node, ranges, rules }) : rules[format]);
    // It may come up later, like a PPP link.
    if (isOnThisMachine && node === status.node && !existsSync(`${interfacesDirectory}/${name}`)) {
      terminal.err(
        `raftwall: ${node} has no interface ${name}, so these rules match no packet now\n`,
      );
    }
    const pending = ranges.filter((it) => !it.loaded && it !== own).map((it) => it.node);
    if (pending.length > 0 && !json) {
      terminal.err(
        `raftwall: also run this command for ${pending.join(', ')}, and load the rules there\n`,
      );
    }
    return EXIT.done;
  };
}

function rangeCount(text: string | undefined, firewalls: number): number {
  if (text === undefined) return Math.max(rangesDefault, firewalls);
  if (/^\d+$/.test(text) && Number(text) >= firewalls && Number(text) <= rangesMax)
    return Number(text);
  throw new UsageError(
    `--ranges must be a number from ${firewalls}, the number of firewalls, to ${rangesMax}`,
  );
}

/** For each member that reports its rules: the smallest range that has all its ports for these addresses, or null. */
async function loadedRanges(
  client: AdminClient,
  { targets }: NatRequest,
): Promise<ReadonlyMap<string, PortRange | null>> {
  const report = await client.survey().catch((cause: unknown) => {
    if (cause instanceof RefusedError) return null;
    throw cause;
  });
  const ranges = new Map<string, PortRange | null>();
  for (const { node, facts } of report?.nodes ?? []) {
    const rules = sourceNatOf(facts)?.rules.filter((rule) =>
      targets.some((it) => serves(rule, it)),
    );
    if (rules === undefined) continue;
    const ends = rules.flatMap(({ ports }) => (ports === null ? [] : [ports.first, ports.last]));
    ranges.set(
      node,
      ends.length === 0 ? null : { first: Math.min(...ends), last: Math.max(...ends) },
    );
  }
  return ranges;
}

function serves(rule: SourceNatRule, { family, addresses }: NatTarget): boolean {
  if (rule.family !== family) return false;
  const pool = addressSpan(addresses.join('-'));
  if (pool === null) return rule.isMasquerade;
  return rule.addresses?.some((it) => intersect(addressSpan(it)!, pool)) ?? false;
}

function heading(node: string, ranges: readonly NodeRange[]): string {
  const rows = ranges.map((it) => [it.node, `${it.first}-${it.last}`, it.loaded ? 'yes' : 'no']);
  const text = [
    `Source NAT of ${node}, from raftwall nat-rules. Remove other SNAT rules for the same traffic.`,
    ...table(['FIREWALL', 'PORTS', 'LOADED'], rows).trimEnd().split('\n'),
  ];
  return text.map((line) => `# ${line}\n`).join('');
}
