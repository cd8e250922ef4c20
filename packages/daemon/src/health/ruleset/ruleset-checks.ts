import type { HealthCode } from '@raftwall/replicator';
import { withoutOwnTables } from '../../config/table-names.ts';
import type { RulesetTexts } from '../../rules/rule-lines.ts';
import { timeoutPolicyRule } from '../../rules/rule-search.ts';
import { type Finding, failed, ok, orOk } from '../host/finding.ts';
import type { Host } from '../host/host.ts';
import { type NatContext, natChecks } from './nat-checks.ts';

/** A kind of rule that replication cannot follow. */
interface Unmovable {
  readonly code: HealthCode;
  readonly reason: string | null;
  readonly pattern: RegExp;
  readonly name: string;
  readonly meaning: string;
  readonly remedy: string;
}

const unmovable: readonly Unmovable[] = [
  {
    code: 'state-not-replicated',
    reason: 'flowtable',
    pattern: /^\s*flowtable \S+|\bflow (?:add|offload) @\S+|-j FLOWOFFLOAD\b/m,
    name: 'a flowtable',
    meaning:
      'the flowtable itself is not replicated. After a failover its connections pass the rules again, until those offload them',
    remedy:
      'check that the rules accept established connections. With hardware offload, test a failover',
  },
  {
    code: 'nat-not-replicated',
    reason: 'masquerade',
    pattern: /\bmasquerade\b|-j MASQUERADE\b/im,
    name: 'masquerading',
    meaning:
      "masqueraded flows use the firewall's own address, so they cannot move. The kernel deletes them when the address is removed",
    remedy:
      'use SNAT to a VIP, at least for forwarded traffic (iptables -j SNAT --to-source, nft snat to)',
  },
  {
    code: 'state-not-replicated',
    reason: 'timeout-policy',
    pattern: timeoutPolicyRule,
    name: 'a timeout policy',
    meaning:
      'the kernel cannot attach it to a replicated flow. After a failover its flows have the default timeouts, and quiet ones may expire',
    remedy: 'set the timeout for the whole protocol, with the net.netfilter.nf_conntrack_* sysctls',
  },
  {
    code: 'events-suppressed',
    reason: null,
    pattern: /(?:\bct event set|--ctevents) (?!(?:\w+(?:,| \| ))*(?:reply|assured)\b)/m,
    name: 'an event mask without reply and assured',
    meaning: 'its flows are replicated only by the next resync, seconds later',
    remedy: 'add both events to the mask. To leave flows out, use the replication mode none',
  },
  {
    code: 'state-not-replicated',
    reason: 'proxy',
    pattern:
      /-j (?:TPROXY|REDIRECT)\b|(?<!type |chain |jump |goto )(?<!\S)(?:tproxy|redirect)(?= to | ip6? to |$)/m,
    name: 'a redirect to a local service',
    meaning: 'redirected TCP connections end on this firewall, and break at a failover',
    remedy: 'run the service on another host and use DNAT, if its connections must survive',
  },
  {
    code: 'state-not-replicated',
    reason: 'connbytes',
    pattern: /-m connbytes\b|\bct (?:original |reply )?(?:bytes|packets|avgpkt)\b/m,
    name: 'matches on bytes or packets of a flow',
    meaning: 'counters are not replicated, so they restart at zero after a failover',
    remedy: 'accept this, or match on marks, which are replicated',
  },
  {
    code: 'state-not-replicated',
    reason: 'quota',
    pattern: /-m quota2?\b|\bquota (?:over |until |name )?["\d]/m,
    name: 'a quota',
    meaning: 'the used amount is not replicated',
    remedy: 'expect the quota to restart after a failover',
  },
  {
    code: 'state-not-replicated',
    reason: 'recent',
    pattern: /-m recent\b/m,
    name: 'a list of recent addresses',
    meaning: 'the list is not replicated',
    remedy: 'expect an empty list after a failover',
  },
  {
    code: 'state-not-replicated',
    reason: 'secmark',
    pattern: /-j (?:CONN)?SECMARK\b|\bct secmark\b|\bmeta secmark\b/m,
    name: 'security marks',
    meaning: 'security contexts of flows are not replicated',
    remedy: 'expect flows without a context after a failover',
  },
  {
    code: 'state-not-replicated',
    reason: 'pptp',
    pattern: /--helper pptp\b|\btype "pptp"/m,
    name: 'the helper for PPTP',
    meaning: "the kernel does not export the helper's state, so tunnels break at a failover",
    remedy: 'use another kind of VPN',
  },
];

/** null if no tool can list the rules. */
export async function rulesetTexts(host: Host): Promise<RulesetTexts | null> {
  const tools = ['iptables', 'ip6tables'];
  for (const family of ['ip', 'ip6']) {
    const names = await host.read(`/proc/net/${family}_tables_names`);
    if (names?.trim()) tools.push(`${family}tables-legacy`);
  }
  const [nft, ...saved] = await Promise.all([
    host.output('nft', ['--stateless', 'list', 'ruleset']),
    ...tools.map((tool) => host.output(`${tool}-save`, [])),
  ]);
  if ([nft, ...saved].every((it) => it === null)) return null;
  return {
    nft: nft ?? '',
    saved: Object.fromEntries(tools.map((it, at) => [it, saved[at] ?? ''])),
  };
}

/** Whether the rules can be listed and track connections, and which helpers they use. */
export function trackingChecks(texts: RulesetTexts | null, host: Host): Finding[] {
  if (texts === null) {
    const trouble = {
      found: 'neither nft nor iptables-save could list the rules',
      meaning: 'the rules were not checked',
      remedy: host.isRoot ? 'install nftables' : 'run doctor as root',
    };
    return [failed('check-skipped', 'rules', trouble)];
  }
  const text = listingOf(texts);
  return [trackingCheck(text), ...helperCheck(text)];
}

/** The rules of iptables come first, so that they are quoted as they were written. */
function listingOf({ saved, nft }: RulesetTexts): string {
  return [...Object.values(saved), withoutOwnTables(nft)].join('\n');
}

/**
 * The rules whose state or NAT a failover loses.
 *
 * @param nat null: the configuration cannot be read, so it is not known which addresses move.
 */
export function movableChecks(texts: RulesetTexts, host: Host, nat: NatContext | null): Finding[] {
  const text = listingOf(texts);
  const troubles = unmovable
    .filter(({ pattern }) => pattern.test(text))
    .map(({ code, reason, name, pattern, ...rest }) => {
      const line =
        text
          .split('\n')
          .find((it) => pattern.test(it))
          ?.trim() ?? '';
      return failed(code, reason, { found: `the rules have ${name}: ${line}`, ...rest });
    });
  return orOk(
    'ruleset.movable',
    [...troubles, ...(nat === null ? [] : natChecks(text, host, nat))],
    'the rules use no state that a failover loses',
  );
}

/** Rule K15: without a rule that needs it the kernel does not track, entries or not. */
function trackingCheck(text: string): Finding {
  const pattern = /-m (?:state|conntrack)\b|\bct \w+|type nat hook|-j (?:S|D)NAT\b|\bmasquerade\b/i;
  if (pattern.test(text)) return ok('ruleset.tracking', 'the rules enable connection tracking');
  return failed('not-ready', 'no-tracking-rule', {
    found: 'no rule uses connection tracking or NAT',
    meaning: 'the kernel of this network namespace tracks nothing, so there are no flows',
    remedy: 'load the rules (nft -f, iptables-restore); see deploy/firewall',
  });
}

function helperCheck(text: string): Finding[] {
  const found = text.matchAll(/-j CT --helper (\S+)|\btype "(\w+)" protocol/g);
  const names = [...new Set(Array.from(found, ([, saved, nft]) => saved ?? nft ?? ''))].sort();
  const what = names.length === 0 ? 'the rules name no helper' : `helpers: ${names.join(', ')}`;
  return [ok('ruleset.helpers', `${what}; expectations are replicated`)];
}
