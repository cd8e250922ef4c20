import { listLinks } from '@raftwall/netlink/internal';
import {
  Access,
  accessKey,
  accessOn,
  type ControlAccess,
  controlAccess,
  localHooks,
} from '../../rules/control-access.ts';
import { type ControlProtocol, controlPackets } from '../../rules/control-packets.ts';
import type { RulesetTexts } from '../../rules/rule-lines.ts';
import { tablesOf } from '../../rules/rule-lines.ts';
import { type RuleTable, ruleTableOf } from '../../rules/rule-table.ts';
import { inSlices } from '../../runtime/pacing.ts';
import type { Remarks } from './findings.ts';

type Hook = (typeof localHooks)[number];

/** Their packets are never replies, so they need both hooks. The others still work if only one side can begin. */
const needingBothHooks: readonly ControlProtocol[] = ['ICMPv6', 'OSPF', 'BFD'];
/** The firewalls get their traffic by these. A tunnel is traffic, which a change may close on purpose. */
const vital: readonly ControlProtocol[] = [...needingBothHooks, 'BGP'];

/**
 * The protocols in use that the new rules block on all interfaces. Their sessions and neighbor entries outlast a change,
 * so only the rules show it.
 */
export async function controlRemarks(
  used: readonly ControlProtocol[],
  before: RulesetTexts,
  after: RulesetTexts,
): Promise<Remarks> {
  const failures: string[] = [];
  const warnings: string[] = [];
  const now = await inSlices(accessOf(after));
  const blocked = used.filter((it) => blockingHooks(now, it).length > 0);
  const earlier = blocked.length > 0 ? await inSlices(accessOf(before)) : {};
  for (const protocol of blocked) {
    const hooks = blockingHooks(now, protocol);
    if (hooks.length <= blockingHooks(earlier, protocol).length) continue;
    const isCut = needingBothHooks.includes(protocol) || hooks.length === localHooks.length;
    const name = protocol === 'ICMPv6' ? 'IPv6 neighbor discovery' : protocol;
    const text = `the ${hooks.join(' and ')} rules block ${name}, which is in use`;
    (isCut && vital.includes(protocol) ? failures : warnings).push(text);
  }
  return { failures, warnings };
}

function* accessOf(texts: RulesetTexts): Generator<void, ControlAccess> {
  const tables = new Map<string, RuleTable>();
  for (const [name, lines] of yield* tablesOf(texts, []))
    tables.set(name, yield* ruleTableOf(name, lines));
  return yield* controlAccess(tables, () => false);
}

function blockingHooks(access: ControlAccess, protocol: ControlProtocol): Hook[] {
  const links = listLinks().filter(({ name }) => name !== 'lo');
  const hasIpv6 = links.some(({ addresses }) => addresses.some((it) => it.includes(':')));
  const packets = controlPackets.filter(
    (it) => it.protocol === protocol && (it.version === 4 || hasIpv6 || protocol === 'ICMPv6'),
  );
  return localHooks.filter((hook) => {
    const areBlocked = packets.map((packet) => {
      const byInterface = access[accessKey(hook, packet)] ?? {};
      return links.every(({ name }) => accessOn(byInterface, name) === Access.blocked);
    });
    // Neighbor discovery needs all its packets. Those of the other protocols are alternatives.
    return protocol === 'ICMPv6' ? areBlocked.includes(true) : !areBlocked.includes(false);
  });
}
