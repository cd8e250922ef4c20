import type { NodeStatus, SurveyReport } from '@raftwall/admin-api/client';
import { error, type Finding, ok, orOk, warning } from '@raftwall/daemon/host-checks';
import {
  type AddressSpan,
  addressSpan,
  intersect,
  type SourceNatRule,
  sourceNatOf,
} from '@raftwall/daemon/setup';

const check = 'members.nat-ports';
/** Of each kind; the next run shows further ones. */
const findingsMax = 5;
const remedy =
  'on each firewall, load the output of raftwall nat-rules INTERFACE ADDRESS --source PREFIX with nft -f, and remove the rules that it replaces';

interface Rule extends SourceNatRule {
  readonly node: string;
  readonly spans: readonly AddressSpan[] | null;
}

/** Whether two firewalls can give out the same NAT address and port. Any ranges will do that do not overlap. */
export function natPortChecks({ nodes }: SurveyReport, status: NodeStatus): Finding[] {
  if (status.routed !== true) {
    return [ok(check, 'only one firewall at a time gives out the ports of a NAT address')];
  }
  const firewalls = nodes
    .filter(
      ({ node, answered }) => answered && !status.members.find(({ id }) => id === node)?.witness,
    )
    .map(({ node, facts }) => ({ node, nat: sourceNatOf(facts) }));
  const rules = firewalls.flatMap(({ node, nat }) =>
    (nat?.rules ?? []).map((rule): Rule => {
      return { ...rule, node, spans: rule.addresses?.map((it) => addressSpan(it)!) ?? null };
    }),
  );
  const gaps = firewalls.flatMap(({ node, nat }) => {
    if (nat === null) return unchecked(`${node} did not report its NAT rules`, `upgrade ${node}`);
    return nat.omitted === 0
      ? []
      : unchecked(`${node} has ${nat.omitted} more NAT rules than it can report`);
  });
  const unread = rules.filter(isUnread).map(({ text }) => text);
  const troubles = [
    ...overlaps(rules.filter((it) => !isUnread(it))),
    ...[...new Set(unread)].slice(0, findingsMax).map((text) => {
      const { node } = rules.find((it) => it.text === text)!;
      return unchecked(
        `the NAT addresses and ports of a rule of ${node} could not be read: ${text}`,
      );
    }),
    ...gaps,
  ];
  return orOk(
    check,
    troubles,
    `no two firewalls give out the same NAT address and port (${rules.length} rules compared)`,
  );
}

function unchecked(
  found: string,
  next = 'check that each firewall has its own addresses or ports there',
): Finding {
  return warning(check, {
    found,
    meaning: 'an overlap of NAT ports would not be found',
    remedy: next,
  });
}

function isUnread({ addresses, ports }: Rule): boolean {
  return addresses === null && ports === null;
}

/** One finding for each NAT address, with the worst pair of its rules. */
function overlaps(rules: readonly Rule[]): Finding[] {
  const worst = new Map<string, Finding>();
  for (const [position, left] of rules.entries()) {
    const right = rules.filter((it, at) => at > position && canClash(left, it));
    const other = right.find((it) => isCertain(left, it)) ?? right[0];
    if (other === undefined) continue;
    const address = sharedAddress(left, other);
    if (worst.get(address)?.severity === 'error') continue;
    const protocols = sharedProtocols(left, other).join(', ').toUpperCase();
    const finding = (isCertain(left, other) ? error : warning)(check, {
      found: `${left.node} and ${other.node} can give out the same ports of ${address} (${protocols}). ${left.node}: ${left.text}; ${other.node}: ${other.text}`,
      meaning:
        'several firewalls forward, so two flows can get the same address and port, and one of them is then deleted',
      remedy,
    });
    if (!worst.has(address) || finding.severity === 'error') worst.set(address, finding);
  }
  return [...worst.values()]
    .sort((a, b) => a.severity.localeCompare(b.severity))
    .slice(0, findingsMax);
}

function canClash(left: Rule, right: Rule): boolean {
  if (left.node === right.node || left.family !== right.family) return false;
  // One client does not use a port twice.
  if (left.client !== null && left.client === right.client) return false;
  if (left.ports && right.ports && !intersect(left.ports, right.ports)) return false;
  const isShared = left.spans?.some((span) => hasPartOf(right, span)) ?? true;
  return isShared && sharedProtocols(left, right).length > 0;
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
