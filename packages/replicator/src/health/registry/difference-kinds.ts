import type { ProblemKind } from './problem-kind.ts';
import { flushedRules, unready } from './shared-causes.ts';
import { accept } from './shared-remedies.ts';

const equalHash =
  'On all firewalls, run `sysctl -w net.ipv4.fib_multipath_hash_seed=NUMBER` with the same number above 0, and put that into /etc/sysctl.d. Use the same fib_multipath_hash_policy too: 0 or 3, because 1 can use the hash of the network card.';
const markUplinks =
  "On any kernel, you can keep each session on its uplink with a mark. Store the uplink in the connection's mark, copy that mark to its packets, and route each mark with an ip rule.";

/** Every member finds these itself, by comparing all members. Their codes end in `-differ` where a move of the traffic should name them. */
export const differenceKinds = {
  'rules-differ': {
    severity: 'error',
    title: 'The firewalls have different rules',
    cause: 'After a failover other rules apply, so flows may be dropped or get another NAT.',
    remedy: `Load the same rules on all firewalls. ${accept}`,
    risksSessions: true,
    follows: [
      flushedRules,
      {
        codes: unready,
        scope: 'named-member',
        effectReasons: ['nat'],
        causeReasons: ['no-nat'],
      },
    ],
    check: 'members.ruleset',
  },
  'local-difference': {
    severity: 'warning',
    title: 'Rules or sets differ, with no effect on forwarded packets',
    cause:
      "The rules that differ match only a firewall's own traffic, have no effect, or name an interface that one firewall lacks. Or the rules differ only in an order that does not matter.",
    remedy:
      'Forwarded sessions need no change, as long as the rules accept VRRP. If a script creates the missing interface at a failover, check that it also loads the rules for that interface.',
    isAdvice: true,
    risksSessions: false,
  },
  'sets-differ': {
    severity: 'error',
    title: 'A set has different elements on the firewalls',
    cause:
      'Rules depend on the set, and its elements are not replicated. After a failover these rules match other packets.',
    remedy: `Add the set to \`sets\` with \`raftwall config apply\`, or fill it on all firewalls. ${accept}`,
    risksSessions: true,
    check: 'ruleset.dynamic-sets',
  },
  'blocklists-differ': {
    severity: 'warning',
    title: 'A standby lacks elements of a blocklist',
    cause: 'Rules drop the packets that match the set. After a failover these packets pass.',
    remedy: `Add the set to \`sets\` with \`raftwall config apply\`, or fill it on all firewalls. ${accept}`,
    risksSessions: false,
    check: 'ruleset.dynamic-sets',
  },
  'vips-differ': {
    severity: 'error',
    title: 'A VIP is missing in a keepalived.conf',
    cause:
      'That firewall does not take the address over, so flows that use it fail after a failover.',
    remedy: `List the same VIPs in keepalived.conf on all firewalls, and reload keepalived. ${accept}`,
    risksSessions: true,
    check: 'members.vips',
  },
  'interfaces-differ': {
    severity: 'error',
    title: 'A VIP is on another interface on one firewall',
    cause:
      'The two interfaces are not in the same network. After a failover, the rules match the wrong packets, or none.',
    remedy:
      'In keepalived.conf, put the VIP on the interface of its network. If the difference is intended, add `VIP ADDRESS` to comparison.ignore.',
    risksSessions: true,
    check: 'members.vips',
  },
  'settings-differ': {
    severity: 'error',
    title: 'A shared setting differs between the members',
    cause: 'The members treat the same flows differently, so a failover may lose some.',
    remedy:
      'Set the same value on all members, and restart raftwalld on one at a time. For a cluster setting, `raftwall config apply` sets it everywhere without a restart.',
    risksSessions: true,
    check: 'members.config',
  },
  'sysctls-differ': {
    severity: 'warning',
    title: 'A sysctl differs between the firewalls',
    cause: 'After a failover, flows get other timeouts or checks, or are not forwarded.',
    remedy: `Set the same value on all firewalls, also in /etc/sysctl.d. ${accept}`,
    risksSessions: true,
    follows: [
      { codes: ['kernel-events-off'], scope: 'any', effectReasons: ['events'] },
      {
        codes: unready,
        scope: 'named-member',
        effectReasons: ['forwarding'],
        causeReasons: ['no-forwarding'],
      },
    ],
    check: 'members.sysctl',
  },
  'tunings-differ': {
    severity: 'warning',
    title: 'A conntrack size or logging sysctl differs between the firewalls',
    cause:
      'Sessions continue after a failover, with other limits, counters or logs. The default sizes depend on the memory.',
    remedy: `Set the same value on all firewalls, also in /etc/sysctl.d. ${accept}`,
    risksSessions: false,
    check: 'members.sysctl',
  },
  'helpers-differ': {
    severity: 'warning',
    title: 'The firewalls have different helper modules',
    cause:
      'A conntrack helper, such as that for FTP, admits the related connections of a flow. With NAT it needs a second module, such as nf_nat_ftp. After a failover to a firewall without one of them, these connections fail.',
    remedy:
      'Load the same modules on all firewalls, also in /etc/modules-load.d. If the difference is intended, add `helpers` to comparison.ignore.',
    risksSessions: true,
    check: 'members.helpers',
  },
  'multipath-nat': {
    severity: 'warning',
    title: 'After a failover, sessions can leave through another uplink',
    cause:
      'The kernel chooses the next hop of a multipath route by a hash. Another firewall can choose another uplink for the same session. The session keeps the NAT address of its first uplink, and fails.',
    remedy: `${equalHash} That needs Linux 6.11. ${markUplinks} If the providers accept each other's addresses, add \`multipath\` to comparison.ignore.`,
    risksSessions: true,
    reasons: {
      hash: { remedy: `${equalHash} That moves open sessions once, so choose a quiet time.` },
      'no-seed': { remedy: markUplinks },
      hops: {
        remedy: 'List the next hops in the same order and with the same weights on all firewalls.',
      },
    },
    check: 'members.multipath',
  },
  'comparison-incomplete': {
    severity: 'warning',
    title: 'A firewall could not be compared',
    cause:
      'Its rules or sets could not be listed, or it did not send them. A difference would not be found.',
    remedy:
      'Install the tool that the message names, or check the member link. If the options of an iptables rule could not be read, give raftwalld CAP_NET_RAW, and do not add rules with nft to the tables of iptables. To leave this part uncompared, list the message in comparison.ignore.',
    risksSessions: true,
    follows: [{ codes: ['connection'], scope: 'same-member', effectReasons: ['not-sent'] }],
    reasons: {
      pending: {
        isAwaited: true,
        showAfterMs: 9_000,
        remedy: 'Wait for the listing. Large rulesets and sets can take a minute.',
      },
      'not-sent': { showAfterMs: 3_000 },
    },
    check: 'members.ruleset',
  },
  'clock-offset': {
    severity: 'warning',
    title: 'The clocks of the members differ',
    cause:
      'Times in the logs and the failover history do not match. Replication works as long as the certificates are valid by every clock.',
    remedy: 'Synchronize the clocks with NTP.',
    risksSessions: false,
    check: 'members.clock',
  },
  'nat-ports-overlap': {
    severity: 'error',
    title: 'Two firewalls can give out the same NAT port',
    cause:
      'Several firewalls forward, so two flows can get the same address and port. One of the flows is then deleted.',
    remedy:
      'On each firewall, load the output of `raftwall nat-rules INTERFACE ADDRESS --source PREFIX` with `nft -f`, and remove the rules that it replaces.',
    risksSessions: false,
    check: 'members.nat-ports',
  },
  'nat-ports-uncertain': {
    severity: 'warning',
    title: 'NAT ports may overlap',
    cause:
      'Several firewalls forward, so each needs its own NAT ports. Their NAT rules could not be compared. Or the rules overlap, but only for ping, for masquerading or for addresses from a map.',
    remedy:
      'Check that each firewall has its own addresses or ports in these rules. The command `nat-rules` prints such rules.',
    risksSessions: false,
    check: 'members.nat-ports',
  },
} as const satisfies Record<string, ProblemKind>;
