import { faults } from '../faults/catalogue.ts';
import type { Fault } from '../faults/fault.ts';
import type { VrrpMode } from '../raftwall-daemon.ts';
import { type CellResult, shortcomings } from './cell.ts';
import type { TrafficResult } from './cell-traffic.ts';
import { cellName } from './result-file.ts';

const MODES: readonly VrrpMode[] = ['follow', 'lead', 'strict'];

const INTRODUCTION = `# Faults and their effect on sessions

<!-- Written by \`npm run faults\`; do not edit. -->

\`npm run faults\` runs three firewalls on one machine, with keepalived (\`advert_int 0.3\`) and raftwalld's default timing. TCP sessions from
host A to host B each send ten numbers a second, beside 1,000 other flows. Before, during and after the fault, 20 new connections open each second.
They stay open, and both ends send twice a second. Each fault hits the active firewall or a standby, and is then repaired.
A broken link or a failed part of raftwall stays so for 10 s.

Faults of raftwall's own parts are marked with †. In \`follow\` and \`lead\` they must cost no connection, and the new connections are spread over the
replication modes \`async\`, \`sync\`, \`delayed\` and \`none\`. All other connections use \`async\`.

The control is a pair of firewalls with conntrackd (FTFW, \`DisableExternalCache On\`) and the same rules, traffic and VRRP timing. It resyncs at startup
and after each VRRP transition, and keepalived does not track it. It runs at the same time as raftwall, and keeps its usual event buffer in \`event-overrun\`.
Faults of a disk, a certificate or a third member do not apply to it. For \`exhausted-memory\`, see \`killed-daemon\`.

By default, only the main faults are measured on a standby and in \`lead\` and \`strict\`. \`npm run faults -- --all\` measures every combination.

| column | meaning |
|---|---|
| survived | sessions from before the fault that continued, with every number answered once and in order |
| new: dead | new connections that were established, and were later reset or stayed silent |
| never opened | new connections that were refused, or not established within 5 s |
| gap | the longest time without an answer in any session |
| ready | time from the repair until all members are ready and one is active |
| flows lost | flows that the active kernel had before the fault and lacks afterwards |
| equal | all kernels and tables are equal afterwards (\`conntrack -L\` and \`raftwall verify\`) |
| INVALID | packets that the firewalls logged as INVALID |
| writers | the most nodes that owned one epoch |
| conntrackd | the control's results, in the table of \`follow\` |

A restart recovers from a full disk, a failed sync and a killed process. A wiped or corrupt disk needs an operator to
[replace the member](../operations/members.md#replace-a-firewall).
`;

const ELSEWHERE = `
## Other faults
| fault | test in \`packages/lab/test\` |
|---|---|
| a million flows at once; a SYN flood of 20 seconds during which the leader fails | \`testcase/overload.test.ts\` |
| \`conntrack -F\` on the active firewall, which deletes the flows on all members | \`testcase/operator.test.ts\` |
| a rolling upgrade | \`release/rolling-upgrade.test.ts\` |
| all daemons are killed, or all firewalls lose power | \`testcase/full-restart.test.ts\` |

If the rules are flushed on the active firewall, packets pass without NAT. Replication cannot prevent that.

While no firewall forwards, a session lasts as long as its two ends wait. Linux gives up after about 15 minutes (\`tcp_retries2\`), and an
application may do so sooner.

Sessions that start while the active firewall has no quorum exist only in its kernel. They are lost if it fails before the quorum returns.
In \`strict\` the VIPs move meanwhile, and those sessions have no entry on the new MASTER until the former one can hand them over.
`;

/** The document of all results, in Markdown. */
export function faultsReport(results: readonly CellResult[]): string {
  const byName = new Map(results.map((result) => [cellName(result), result]));
  const tables = MODES.flatMap((mode) => {
    const rows = faults.flatMap((fault) =>
      (['active', 'standby'] as const).flatMap((role) => {
        const result = byName.get(cellName({ fault: fault.name, mode, role }));
        return result === undefined ? [] : [row(fault, result)];
      }),
    );
    return rows.length === 0 ? [] : [`\n## Mode \`${mode}\`\n${HEADING}\n${rows.join('\n')}\n`];
  });
  return `${INTRODUCTION}${tables.join('')}${ELSEWHERE}`;
}

const HEADING = `| fault | at | survived | new: dead | never opened | gap, ms | ready, s | flows lost | equal | INVALID | writers | conntrackd | remarks |
|---|---|---|---|---|---|---|---|---|---|---|---|---|`;

/** The counts of one measurement, in one line. */
export function trafficSummary(result: TrafficResult): string {
  const { dead, established, neverOpened } = result.newConnections;
  return `${result.survived} of ${result.sessions} survived, ${dead} of ${established} new dead, ${neverOpened} never opened, gap ${result.longestGapMs} ms`;
}

function row({ title, isOwnPart }: Fault, result: CellResult): string {
  const cells = [
    `${title} (\`${result.fault}\`)${isOwnPart ? ' †' : ''}`,
    result.role,
    `${result.survived} of ${result.sessions}`,
    `${result.newConnections.dead} of ${result.newConnections.established}`,
    result.newConnections.neverOpened,
    result.longestGapMs,
    result.readyAfterMs === null ? 'never' : (result.readyAfterMs / 1000).toFixed(1),
    result.flowsLost,
    result.equalTables ? 'yes' : '**no**',
    result.invalidPackets,
    result.writerConflicts.length === 0 ? 'one' : '**two**',
    result.control ? trafficSummary(result.control) : '',
    shortcomings(result).join('; ').replaceAll('\n', ' ').replaceAll('|', '\\|').slice(0, 300),
  ];
  return `| ${cells.join(' | ')} |`;
}
