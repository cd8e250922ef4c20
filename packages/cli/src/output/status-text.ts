import {
  durationText,
  groupedAdvice,
  groupedProblems,
  type MemberStatus,
  type NodeStatus,
  plannedText,
  pluralText,
  verdictLevel,
} from '@raftwall/admin-api/client';
import { type Style, styled, type Terminal } from '../terminal.ts';
import { coverageText } from './coverage-text.ts';
import { pathLines } from './paths-text.ts';
import { pairs, table } from './table.ts';

type Paint = (style: Style, text: string) => string;

const styles = { ok: 'good', warning: 'warn', error: 'bad' } as const;

/** `summary` has the result and what needs action. `live` has the details of `verbose`, but no causes, remedies or advice. */
type View = 'summary' | 'verbose' | 'live';

/** This advice describes a site that works as it is. */
const informationalAdvice: readonly string[] = ['two-voters', 'local-difference'];

/** The summary, the problems, the members, and then the details of this node. */
export function statusText(
  status: NodeStatus,
  terminal: Pick<Terminal, 'isInteractive'>,
  view: View = 'summary',
): string {
  // No detail is red unless the verdict is.
  const worst = status.health.severity === 'error' ? 'bad' : 'warn';
  const paint: Paint = (style, text) => styled(terminal, style === 'bad' ? worst : style, text);
  const ready = status.ready
    ? paint('good', 'yes')
    : `${paint('bad', 'no')}: ${status.notReadyReason ?? 'no reason given'}`;
  const active = status.active ?? paint('warn', 'none');
  const entries: [string, string][] = [
    ['node', nodeText(status)],
    ['ready', ready],
    ['quorum', status.quorum ? paint('good', 'yes') : paint('bad', 'no')],
    ['leader', `${status.leader ?? paint('warn', 'none')} (term ${status.term})`],
    [
      'active',
      status.quorum
        ? `${active} (epoch ${status.epoch})`
        : `unknown (${active} in epoch ${status.epoch}, before the quorum was lost)`,
    ],
    ...proofEntries(status, paint),
    ...pathEntries(status),
    ...coverageEntry(status, paint),
    ...(status.witness ? tableSide(status) : kernelSide(status, paint)),
    ...sharedEntries(status, paint),
    ...unconfirmedEntry(status),
    ...lastMoveEntry(status),
  ];
  const names = summaryNames(status);
  const shown = entries.filter(([name]) => view !== 'summary' || names.includes(name));
  return `${healthText(status, paint, view)}${membersText(status.members, status.quorum)}\n${trafficText(status)}${groupsText(status)}${pairs(shown)}`;
}

/** The entries of the summary. If one of the others needs action, a problem reports it. */
function summaryNames({ ready, witness, members, restore, lastMove }: NodeStatus): string[] {
  const interfaces = members.flatMap(({ paths }) => paths?.interfaces ?? []);
  return [
    ...['node', 'coverage', 'routing', 'steering', 'flows', 'sync', 'rules'],
    ...(ready || witness ? [] : ['ready']),
    ...(interfaces.every(({ state }) => state === 'works') ? [] : ['paths']),
    ...(restore?.outcome === 'not-needed' ? [] : ['last boot']),
    ...(lastMove?.result === 'passed' ? [] : ['last move']),
  ];
}

function healthText({ health }: NodeStatus, paint: Paint, view: View): string {
  const isBrief = view === 'live';
  const problems = groupedProblems(health).map(
    ({ code, severity, message, cause, remedy, consequences }) =>
      [
        `${paint(styles[severity], severity.padEnd(7))}  ${message} ${paint('dim', `[${code}]`)}\n`,
        ...(isBrief ? [] : [`         cause:  ${cause}\n`, `         remedy: ${remedy}\n`]),
        ...consequences.flatMap((it) => [
          `         effect: ${paint(styles[it.severity], it.message)} ${paint('dim', `[${it.code}]`)}\n`,
          ...(isBrief ? [] : [`                 ${it.remedy}\n`]),
        ]),
      ].join(''),
  );
  const planned = plannedText(health);
  if (planned !== null) problems.push(`${paint('warn', 'planned')}  ${planned}\n`);
  for (const { code, message } of isBrief ? [] : groupedAdvice(health)) {
    if (view === 'summary' && informationalAdvice.includes(code)) continue;
    problems.push(`${paint('dim', `advice   ${message} [${code}]`)}\n`);
  }
  const list = problems.length === 0 ? '' : `${problems.join('')}\n`;
  return `${paint(styles[verdictLevel(health)], health.summary)}\n\n${list}`;
}

function nodeText({ node, role, witness, cluster, version }: NodeStatus): string {
  return `${node} (${witness ? 'witness, ' : ''}${role}, cluster ${cluster}, version ${version})`;
}

function proofEntries({ members }: NodeStatus, paint: Paint): [string, string][] {
  return members.flatMap(({ id, proof }): [string, string][] => {
    if (!proof) return [];
    const { state, ageMs, delayMs } = proof;
    const last =
      ageMs === null ? '' : `, last passed ${ageText(ageMs)} ago with a delay of ${delayMs} ms`;
    return [['proof', `${id}: ${paint(state === 'fresh' ? 'good' : 'warn', state)}${last}`]];
  });
}

function pathEntries(status: NodeStatus): [string, string][] {
  return status.witness ? [] : pathLines(status).map((it) => ['paths', it]);
}

function coverageEntry({ coverage, health, trial }: NodeStatus, paint: Paint): [string, string][] {
  if (!coverage || trial || health.trial) return [];
  const isSafe = health.replicatedFlowsSafe;
  const hint = coverage.classes.length === 0 ? '' : '; `raftwall doctor` names the others';
  return [
    [
      'coverage',
      paint(coverage.share === 1 && isSafe ? 'good' : 'warn', coverageText(coverage, isSafe)) +
        `, as of the last resync${hint}`,
    ],
  ];
}

/** A witness has log and table. */
function tableSide(status: NodeStatus): [string, string][] {
  const { commitIndex, appliedIndex } = status;
  return [
    ['flows', flowsText(status)],
    ['index', `commit ${commitIndex}, applied ${appliedIndex}`],
  ];
}

function kernelSide(status: NodeStatus, paint: Paint): [string, string][] {
  return [
    ['vrrp', vrrpText(status, paint)],
    ...routingEntry(status),
    ...steeringEntry(status),
    ...linksEntry(status),
    ['flows', flowsText(status)],
    ['index', indexText(status)],
    ['capture', captureText(status)],
    ...syncEntry(status, paint),
    ...restoreEntry(status),
    ['kernel', kernelText(status)],
  ];
}

function unconfirmedEntry({ unconfirmedRules }: NodeStatus): [string, string][] {
  if (!unconfirmedRules) return [];
  const { by, message, secondsLeft } = unconfirmedRules;
  const change = `unconfirmed change by ${by}${message === null ? '' : ` ("${message}")`}`;
  return [['rules', `${change}, undone in ${secondsLeft} s without raftwall rules confirm`]];
}

function sharedEntries({ settings, sets = [] }: NodeStatus, paint: Paint): [string, string][] {
  if (settings === undefined) return [];
  const { revision, sections } = settings;
  return [
    [
      'settings',
      sections.length === 0
        ? "from this node's file"
        : `revision ${revision} of the cluster settings for ${sections.join(', ')}; the file for the rest`,
    ],
    ...sets.map(({ name, elements, pollMs, error }): [string, string] => {
      const polled = pollMs === null ? '' : `, polled every ${Math.round(pollMs / 1000)} s`;
      return [
        'set',
        `${name}: ${error === null ? pluralText(elements, 'element') + polled : paint('bad', error)}`,
      ];
    }),
  ];
}

function lastMoveEntry({ lastMove }: NodeStatus): [string, string][] {
  if (!lastMove) return [];
  const { move, origin, target, result, message } = lastMove;
  return [['last move', `${result}: ${move} from ${origin} to ${target}. ${message}`]];
}

function restoreEntry({ restore }: NodeStatus): [string, string][] {
  return restore ? [['last boot', restore.description]] : [];
}

function routingEntry({ routing }: NodeStatus): [string, string][] {
  return routing ? [['routing', `the signal to the routing daemon is ${routing.announces}`]] : [];
}

function steeringEntry({ steering }: NodeStatus): [string, string][] {
  if (!steering) return [];
  if (steering.owners.every(({ buckets }) => buckets === 0)) return [['steering', 'no owners yet']];
  const shares = steering.owners.map(({ id, share }) => `${id} ${Math.round(100 * share)} %`);
  const home = steering.home ? `; home: ${steering.home}` : '';
  const tied = steering.tiedBuckets ? `, with ${steering.tiedBuckets} tied` : '';
  return [['steering', `${shares.join(', ')} of ${steering.buckets} buckets${home}${tied}`]];
}

function linksEntry({ members }: NodeStatus): [string, string][] {
  return members.flatMap(({ id, links }): [string, string][] =>
    links
      ? [
          [
            'links',
            `to ${id}: ${links.map((it) => `${it.address} ${it.state.replace('-', ' ')}`).join(', ')}`,
          ],
        ]
      : [],
  );
}

function syncEntry({ sync }: NodeStatus, paint: Paint): [string, string][] {
  if (!sync) return [];
  const counts = Object.entries(sync.unprotected).filter(([, flows]) => flows > 0);
  const total = counts.reduce((sum, [, flows]) => sum + flows, 0);
  const reasons = counts.map(([reason, flows]) => `${reason} ${flows}`).join(', ');
  const others = total === 0 ? '0 unprotected' : paint('warn', `${total} unprotected (${reasons})`);
  return [['sync', `${sync.protected} flows protected, ${others} since startup`]];
}

function flowsText({ flows, flowsMax, quorum }: NodeStatus): string {
  return `${flows} of at most ${flowsMax}${quorum ? '' : ', as of the last commit'}`;
}

/** What passes each firewall, unless only active nodes forward. */
function trafficText({ routed, members }: NodeStatus): string {
  if (!routed) return '';
  const rows = members
    .filter(({ witness }) => !witness)
    .map(({ id, traffic }) =>
      traffic
        ? [
            id,
            traffic.forwards ? 'yes' : 'no',
            `${traffic.packetsPerSecond}`,
            `${traffic.tcpFlows}`,
          ]
        : [id, 'unknown', '-', '-'],
    );
  return `${table(['FIREWALL', 'FORWARDS', 'PACKETS/S', 'TCP FLOWS'], rows)}\n`;
}

/** The traffic groups as a table, where there are several. */
function groupsText({ groups }: NodeStatus): string {
  if (groups.length < 2) return '';
  const rows = groups.map(({ name, active, epoch, local }) => [
    name,
    active ?? '-',
    String(epoch),
    local?.vrrp?.state ?? '-',
    local === null ? '-' : (local.notReadyReason ?? 'yes'),
  ]);
  return `${table(['GROUP', 'ACTIVE', 'EPOCH', 'VRRP', 'READY'], rows)}\n`;
}

/** The members as a table. Of an unreachable one, only the last contact and the error are known. */
export function membersText(members: readonly MemberStatus[], hasQuorum = true): string {
  return table(
    ['MEMBER', 'ADDRESS', 'RAFT', 'ACTIVE', 'READY', 'VRRP', 'LAG', 'VERSION', 'CONNECTION'],
    members.map((member) => {
      const { id, address, role, reachable } = member;
      const unknown = [role === 'learner' ? role : 'voter', 'unknown', 'unknown', 'unknown', '-'];
      return [
        id,
        address,
        ...(reachable ? stateCells(member, hasQuorum) : unknown),
        member.version ?? '-',
        connectionText(member),
      ];
    }),
  );
}

function stateCells(
  { role, state, witness, ready, vrrp, lag, behind, trial }: MemberStatus,
  hasQuorum: boolean,
): string[] {
  const active = state === 'active' ? 'yes' : 'no';
  const states = Object.entries(vrrp);
  return [
    role,
    hasQuorum || witness ? active : 'unknown',
    witness ? 'witness' : trial ? 'trial' : ready ? 'yes' : 'no',
    states.map(([group, it]) => (states.length > 1 ? `${group}:${it}` : it)).join(',') || '-',
    trial ? '-' : String(lag ?? behind ?? '-'),
  ];
}

function connectionText({ reachable, connectionError, lastContactMs }: MemberStatus): string {
  if (reachable) return connectionError ?? 'ok';
  const error = connectionError ?? 'unreachable';
  if (lastContactMs === null) return `${error}; no contact since startup`;
  return `${error}; last contact ${ageText(lastContactMs)} ago`;
}

/** Without fractions of a second. */
function ageText(ms: number): string {
  return durationText(1000 * Math.round(ms / 1000));
}

function vrrpText({ vrrp }: NodeStatus, paint: Paint): string {
  if (vrrp === null) return 'none: the leader is the active node';
  const split = vrrp.splitVip
    ? paint('bad', ', split brain: another MASTER is the active node')
    : '';
  return `${vrrp.state} (mode ${vrrp.mode}, track file ${vrrp.trackFileValue})${split}`;
}

function indexText({ commitIndex, appliedIndex, kernelIndex }: NodeStatus): string {
  return `commit ${commitIndex}, applied ${appliedIndex}, kernel ${kernelIndex}`;
}

function captureText({ capture }: NodeStatus): string {
  const { lastProposed, lastApplied, oldestUncommittedMs } = capture;
  return `proposed ${lastProposed}, applied ${lastApplied}, oldest uncommitted ${oldestUncommittedMs} ms`;
}

function kernelText({ kernel }: NodeStatus): string {
  const failures = Object.entries(kernel.failuresByErrno).map(
    ([name, count]) => `${name} ${count}`,
  );
  return [
    `${kernel.entriesInKernel ?? '?'} of ${kernel.entriesMax ?? 'unlimited'} entries`,
    `${kernel.queued} queued`,
    `${kernel.overruns} overruns`,
    failures.length === 0 ? 'no failures' : `failures ${failures.join(' ')}`,
    ...(kernel.reconciling ? ['resync in progress'] : []),
  ].join(', ');
}
