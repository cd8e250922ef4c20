import { type Problem, plainText, problem } from '@raftwall/replicator';
import {
  type AddressSpan,
  addressSpan,
  intersect,
  type SourceNatRule,
  sourceNatOf,
} from '../../setup/source-nat.ts';
import { entrancesOf, type Gateway } from './nat-clients.ts';
import type { Texts } from './profile.ts';
import { PROBLEMS_MAX } from './value-differences.ts';

interface Rule extends SourceNatRule {
  readonly node: string;
  readonly spans: readonly AddressSpan[] | null;
  /** See `entrancesOf`. Null if its clients may reach any firewall. */
  readonly entrances: readonly string[] | null;
}

/** Whether two firewalls can give out the same NAT address and port. Any ranges will do that do not overlap. */
export function natPortProblems(
  nodes: readonly { readonly node: string; readonly facts: Texts }[],
  gateways: readonly Gateway[] = [],
): Problem[] {
  const firewalls = nodes.map(({ node, facts }) => ({ node, nat: sourceNatOf(facts) }));
  const rules = firewalls.flatMap(({ node, nat }) => {
    const entrances = gateways.length > 0 ? entrancesOf(nat?.rules ?? [], gateways) : [];
    return (nat?.rules ?? []).map((rule, at): Rule => {
      return {
        ...rule,
        node,
        entrances: entrances[at] ?? null,
        text: plainText(rule.text),
        spans: rule.addresses?.map((it) => addressSpan(it)!) ?? null,
      };
    });
  });
  const gaps = firewalls.flatMap(({ node, nat }) => {
    return !nat?.omitted
      ? []
      : unchecked(`${node} has ${nat.omitted} more NAT rules than it can report`);
  });
  const unread = rules.filter(isUnread).map(({ text }) => text);
  return [
    ...overlaps(rules.filter((it) => !isUnread(it))),
    ...[...new Set(unread)].slice(0, PROBLEMS_MAX).map((text) => {
      const { node } = rules.find((it) => it.text === text)!;
      return unchecked(
        `The NAT addresses and ports of a rule of ${node} could not be read: ${text}`,
      );
    }),
    ...gaps,
  ];
}

function unchecked(text: string): Problem {
  return problem('nat-ports-uncertain', null, `${plainText(text)}.`);
}

function isUnread({ addresses, ports }: Rule): boolean {
  return addresses === null && ports === null;
}

/** One problem for each NAT address, with the worst pair of its rules. */
function overlaps(rules: readonly Rule[]): Problem[] {
  const worst = new Map<string, Problem>();
  for (const [position, left] of rules.entries()) {
    const right = rules.filter((it, at) => at > position && canClash(left, it));
    const other = right.find((it) => isCertain(left, it)) ?? right[0];
    if (other === undefined) continue;
    const address = sharedAddress(left, other);
    if (worst.get(address)?.severity === 'error') continue;
    const protocols = sharedProtocols(left, other).join(', ').toUpperCase();
    const finding = problem(
      isCertain(left, other) ? 'nat-ports-overlap' : 'nat-ports-uncertain',
      null,
      `${left.node} and ${other.node} can give out the same ports of ${plainText(address)} (${plainText(protocols)}). ${left.node}: ${left.text}; ${other.node}: ${other.text}`,
    );
    if (!worst.has(address) || finding.severity === 'error') worst.set(address, finding);
  }
  return [...worst.values()]
    .sort((a, b) => a.severity.localeCompare(b.severity))
    .slice(0, PROBLEMS_MAX);
}

function canClash(left: Rule, right: Rule): boolean {
  if (left.node === right.node || left.family !== right.family) return false;
  // One client does not use a port twice.
  if (left.client !== null && left.client === right.client) return false;
  if (left.ports && right.ports && !intersect(left.ports, right.ports)) return false;
  const isShared = left.spans?.some((span) => hasPartOf(right, span)) ?? true;
  return isShared && sharedProtocols(left, right).length > 0 && actApart(left, right);
}

/** Whether the rules can act on two firewalls at the same time. */
function actApart({ entrances: left }: Rule, { entrances: right }: Rule): boolean {
  return left === null || right === null || left.some((a) => right.some((b) => a !== b));
}

function hasPartOf({ spans }: Rule, span: AddressSpan): boolean {
  return spans?.some((it) => intersect(it, span)) ?? true;
}

function sharedAddress(left: Rule, right: Rule): string {
  const position = left.spans?.findIndex((span) => hasPartOf(right, span)) ?? 0;
  return (left.addresses ?? right.addresses)?.[position] ?? 'a mapped address';
}

function sharedProtocols(left: Rule, right: Rule): readonly string[] {
  return left.protocols.filter((it) => right.protocols.includes(it));
}

/** Both rules state the address, and more than a ping is at stake. */
function isCertain(left: Rule, right: Rule): boolean {
  const areStated = [left, right].every((it) => it.addresses !== null && !it.isMasquerade);
  return areStated && sharedProtocols(left, right).some((it) => it !== 'icmp');
}
