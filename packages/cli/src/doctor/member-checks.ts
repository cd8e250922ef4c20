import type { SurveyNodeReport, SurveyReport } from '@raftwall/admin-api/client';
import {
  error,
  type Finding,
  ok,
  orOk,
  type Severity,
  warning,
} from '@raftwall/daemon/host-checks';

/** Wall clocks that are farther apart make logs hard to lay side by side. */
const clockSpreadMsMax = 1_000;

/** How a difference between members counts, by the kind of fact. */
interface Kind {
  readonly check: string;
  readonly prefix: string;
  readonly severity: Exclude<Severity, 'ok'>;
  readonly meaning: string;
  readonly remedy: string;
}

const kinds: readonly Kind[] = [
  {
    check: 'members.config',
    prefix: 'config ',
    severity: 'error',
    meaning: 'the members treat the same flows differently, so a failover loses some',
    remedy: 'set the same value on all members, and restart raftwalld on one at a time',
  },
  {
    check: 'members.sysctl',
    prefix: 'sysctl ',
    severity: 'warning',
    meaning: 'flows get other timeouts or checks after a failover',
    remedy: 'set the same value in /etc/sysctl.d on all firewalls',
  },
  {
    check: 'members.ruleset',
    prefix: 'ruleset ',
    severity: 'warning',
    meaning: 'after a failover other rules apply, so flows may be dropped or get another NAT',
    remedy:
      'load the same rules on all firewalls; compare the output of nft list ruleset and iptables-save',
  },
  {
    check: 'members.helpers',
    prefix: 'helpers',
    severity: 'warning',
    meaning: 'a firewall without the module creates such flows without their helper',
    remedy: 'list the same modules in /etc/modules-load.d on all firewalls',
  },
];

/**
 * All members against each other (rule K15).
 *
 * @param witnesses Members without a kernel: what they do not say is not missing.
 */
export function surveyChecks(report: SurveyReport, witnesses: ReadonlySet<string>): Finding[] {
  const answered = report.nodes.filter((node) => node.answered);
  const silent = report.nodes
    .filter((node) => !node.answered)
    .map(({ node }) =>
      warning('members.survey', {
        found: `${node} did not report its settings`,
        meaning: 'it was not compared',
        remedy: `check that raftwalld runs on ${node}, in the same version`,
      }),
    );
  const named = answered.map(({ node }) => node).join(', ');
  return [
    ...orOk('members.survey', silent, `all members reported their settings: ${named}`),
    ...kinds.flatMap((kind) => differences(kind, answered, witnesses)),
    clockCheck(answered, report.durationMs),
  ];
}

function differences(
  { check, prefix, severity, meaning, remedy }: Kind,
  nodes: readonly SurveyNodeReport[],
  witnesses: ReadonlySet<string>,
): Finding[] {
  const all = nodes.flatMap(({ facts }) => Object.keys(facts));
  const names = [...new Set(all)].filter((name) => name.startsWith(prefix)).sort();
  const make = severity === 'error' ? error : warning;
  const troubles = names.flatMap((name) => {
    const concerned = nodes.filter((it) => name in it.facts || !witnesses.has(it.node));
    const text = parting(name, concerned);
    const what = prefix === 'helpers' ? name : name.slice(prefix.length);
    return text === null ? [] : make(check, { found: `${what}: ${text}`, meaning, remedy });
  });
  return orOk(check, troubles, `equal on all members (${names.length} compared)`);
}

/** `fw1, fw2 have 0; fw3 has 1`, or null if they are all the same. */
function parting(name: string, nodes: readonly SurveyNodeReport[]): string | null {
  const byValue = new Map<string, string[]>();
  for (const { node, facts } of nodes) {
    const value = facts[name] ?? 'nothing';
    byValue.set(value, [...(byValue.get(value) ?? []), node]);
  }
  if (byValue.size < 2) return null;
  const parts = [...byValue].map(
    ([value, ids]) => `${ids.join(', ')} ${ids.length === 1 ? 'has' : 'have'} ${value || 'none'}`,
  );
  return parts.join('; ');
}

function clockCheck(nodes: readonly SurveyNodeReport[], durationMs: number): Finding {
  const clocks = nodes.map(({ wallClockMs }) => wallClockMs);
  const spreadMs = Math.max(0, ...clocks) - Math.min(...clocks) - durationMs;
  if (nodes.length < 2 || spreadMs <= clockSpreadMsMax) {
    return ok('members.clock', 'the clocks of the members agree');
  }
  const latest = nodes.find(({ wallClockMs }) => wallClockMs === Math.max(...clocks));
  const earliest = nodes.find(({ wallClockMs }) => wallClockMs === Math.min(...clocks));
  return warning('members.clock', {
    found: `the clock of ${latest?.node} is ${(spreadMs / 1000).toFixed(1)} s ahead of that of ${earliest?.node}`,
    meaning:
      'replication does not depend on it, but times in the logs and the failover history do not match',
    remedy: 'synchronize them (chrony, timedatectl set-ntp true)',
  });
}
