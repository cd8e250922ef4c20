import type { HealthProblem, NodeStatus } from '@raftwall/admin-api/client';
import { error, type Finding, ok, warning } from '@raftwall/daemon/host-checks';
import { comparisonChecks } from './member-checks.ts';

/** The check under which a problem is listed, by its code. These names are older than the codes, and scripts may use them. */
const checks: readonly (readonly [code: RegExp, check: string])[] = [
  [/^not-ready$/, 'daemon.ready'],
  [/^no-quorum$/, 'daemon.quorum'],
  [/^split-brain$/, 'daemon.split-vip'],
  [/^tables-differ$/, 'daemon.tables'],
  [/^two-voters$/, 'cluster.voters'],
  [/^table-/, 'cluster.table-limit'],
  [/^(member|cluster-name)-/, 'cluster.members'],
  [/^no-standby$/, 'coverage.standby'],
];

/** The problems that the daemon reports, in its own words, and a line for each main check that has none. */
export function healthChecks(status: NodeStatus): Finding[] {
  const { health, node, witness, ready, members, flows, flowsMax } = status;
  if (health === undefined) return [olderDaemon(status)];
  // The coverage check lists each class of such flows.
  const found = health.problems
    .filter(({ code }) => code !== 'flows-not-replicated')
    .map(findingOf);
  const voters = members.filter(({ role }) => role !== 'learner').length;
  const passed = [
    ...(ready || witness
      ? [ok('daemon.ready', `${node} is ${witness ? 'a witness' : 'ready'}`)]
      : []),
    ok('daemon.quorum', 'a majority of the members is reachable'),
    ok('cluster.members', `${members.length} members, ${voters} voters`),
    ok('cluster.table-limit', `the table has ${flows} of at most ${flowsMax} flows`),
  ];
  return [...passed.filter(({ check }) => !found.some((it) => it.check === check)), ...found];
}

function findingOf({ code, severity, message, cause, remedy }: HealthProblem): Finding {
  const check =
    [...checks, ...comparisonChecks].find(([pattern]) => pattern.test(code))?.[1] ??
    'daemon.health';
  return { check, code, severity, found: message, meaning: cause, remedy };
}

/** The package was upgraded, and the daemon has not been restarted. */
function olderDaemon({ version, ready, witness, quorum, notReadyReason }: NodeStatus): Finding {
  const state = quorum
    ? ready || witness
      ? null
      : `is not ready: ${notReadyReason}`
    : 'has no quorum';
  return (state === null ? warning : error)('daemon.health', {
    code: 'check-skipped',
    found: `raftwalld ${version} ${state ?? 'does not report its health'}`,
    meaning:
      'the running daemon is older than this command, so the cluster was checked only in part',
    remedy: 'restart raftwalld',
  });
}
