import { noteBytesMax } from 'raft-ts';
import type { ReplicationOptions } from '../base/options.ts';
import type { VrrpPriority } from '../base/ports.ts';
import { oneLine } from '../base/wording.ts';
import type { PlanKind, Problem, ProofResult } from '../views/health.ts';
import type { MemberTraffic, VrrpStatus } from '../views/status.ts';
import type { PathFault } from './path-checks/master-fault.ts';
import { planKinds } from './registry/plan-kinds.ts';
import { momentMs } from './registry/problem-kind.ts';
import { type FactDetails, type HealthCode, kindOf, problem, rowOf } from './registry/problems.ts';

type GroupsFault = PathFault & { readonly groups: readonly string[] };

/** What a node reports of itself to each member that is connected to it. It bypasses the log, so it needs no quorum. */
export interface Report {
  readonly version?: string;
  /** The digest of the rules and settings that members compare. */
  readonly profile?: string | undefined;
  /** Its daemon has just started, so a failed proof may be from before. */
  readonly isStarting?: boolean;
  readonly notReadyReason: string | null;
  /** The same as a fact. */
  readonly notReady?: FactDetails | undefined;
  readonly plans?: readonly PlanKind[];
  /** Until the deadline of the work that an operator has announced on it. */
  readonly maintenanceSeconds?: number;
  /** Its kernel has not finished a check that another firewall has asked for. */
  readonly isKernelLate?: boolean;
  /** A standby has fallen silent so recently that its keepalived may still rank it as ready. */
  readonly hasStaleRival?: boolean;
  /** In its mode, the traffic moves only with a quorum. A witness does not know the mode. */
  readonly movesByQuorum?: boolean;
  /** By traffic group. */
  readonly vrrp: Readonly<Record<string, VrrpStatus['state']>>;
  /** By traffic group, where it is known. */
  readonly priorities?: Readonly<Record<string, VrrpPriority>>;
  /** The groups of which it is MASTER while another node is active. */
  readonly fenced: readonly string[];
  /** The replication modes in its configuration that leave flows out. */
  readonly lossyModes?: readonly LossyMode[];
  /** A witness reports neither its traffic nor whether `replication.asymmetric` is set. */
  readonly traffic?: MemberTraffic;
  readonly asymmetric?: boolean;
  /** Only where another failover manager moves them. */
  readonly hasVips?: boolean | undefined;
  readonly trial?: boolean | undefined;
  /** With the groups whose MASTER it was then. It is added when the report is sent, because it has ages. */
  readonly pathFault?: GroupsFault | undefined;
  /** Those that only this node can detect. */
  readonly problems: readonly Problem[];
}

const lossyModes = ['none', 'delayed'] as const;
export type LossyMode = (typeof lossyModes)[number];

export function lossyModesOf(replication: ReplicationOptions | undefined): LossyMode[] {
  const modes = [replication?.default, ...(replication?.rules ?? []).map(({ mode }) => mode)];
  return lossyModes.filter((it) => modes.includes(it));
}

const textLengthMax = 300;
const vrrpStates: readonly unknown[] = ['MASTER', 'BACKUP', 'FAULT', 'STOP', 'UNKNOWN'];

/** Text from another machine, cut short and without control characters, because it is printed on terminals. */
export function plainText(text: string): string {
  return oneLine(text.slice(0, textLengthMax)).trim();
}

/** By standby. They are read when a report is sent, because they have ages. */
type Proofs = Readonly<Record<string, ProofResult>>;

function rankOf(found: Problem): number {
  const { isAdvice, risksSessions } = rowOf(found);
  if (isAdvice) return 2;
  return found.severity === 'error' || risksSessions ? 0 : 1;
}

type SentProblem = [code: string, message: string, details?: FactDetails];

function sentProblem(found: Problem): SentProblem {
  const { code, message, reason, peers } = found;
  // A command that is cut short could do harm.
  const isSent = found.remedy !== rowOf(found).remedy && found.remedy.length <= textLengthMax;
  return [code, plainText(message), { reason, peers, remedy: isSent ? found.remedy : undefined }];
}

/**
 * Until it fits, remedies are left out, and then problems. The least severe go first.
 *
 * @param index up to which its kernel has the log
 * @param alarms The raised ones. A problem that still has long to wait for its alarm is sent apart.
 */
export function encodeReport(
  report: Report,
  index: number,
  proofs: Proofs = {},
  alarms: readonly Problem[] = [],
): Uint8Array {
  const isWaiting = ([code]: SentProblem): boolean =>
    (kindOf(code)?.showAfterMs ?? 0) > momentMs && !alarms.some((it) => it.code === code);
  const problems = report.problems.toSorted((a, b) => rankOf(a) - rankOf(b)).map(sentProblem);
  for (;;) {
    const lists = {
      problems: problems.filter((it) => !isWaiting(it)),
      waiting: problems.filter(isWaiting),
    };
    const bytes = Buffer.from(JSON.stringify({ ...report, ...lists, index, proofs }));
    if (bytes.length <= noteBytesMax || problems.length === 0) return bytes;
    const withRemedy = problems.findLast(([, , details]) => details?.remedy !== undefined);
    if (withRemedy === undefined) problems.pop();
    else withRemedy[2] = { ...withRemedy[2], remedy: undefined };
  }
}

/** Null if the bytes are no report. Fields and codes of a newer release are skipped. */
export function decodeReport(
  member: string,
  bytes: Uint8Array,
): { readonly report: Report; readonly index: number; readonly proofs: Proofs } | null {
  try {
    const {
      version,
      profile,
      isStarting,
      notReadyReason,
      notReady,
      plans,
      maintenanceSeconds,
      isKernelLate,
      hasStaleRival,
      movesByQuorum,
      vrrp,
      fenced,
      priorities,
      problems,
      waiting = [],
      index,
      proofs = {},
      lossyModes: modes,
      traffic,
      asymmetric,
      hasVips,
      trial,
      pathFault,
    } = JSON.parse(Buffer.from(bytes).toString());
    if (!Number.isSafeInteger(index)) return null;
    const states = Object.entries(vrrp).filter(([, state]) => vrrpStates.includes(state));
    const report = {
      ...(typeof version === 'string' ? { version: plainText(version) } : {}),
      ...(typeof profile === 'string' ? { profile: plainText(profile) } : {}),
      ...(isStarting === true ? { isStarting } : {}),
      notReadyReason: notReadyReason === null ? null : plainText(notReadyReason),
      ...(notReady ? { notReady: detailsOf(notReady) } : {}),
      ...(plans
        ? { plans: (plans as PlanKind[]).filter((it) => Object.hasOwn(planKinds, it)) }
        : {}),
      ...(maintenanceSeconds ? { maintenanceSeconds: count(maintenanceSeconds) } : {}),
      ...(isKernelLate === true ? { isKernelLate } : {}),
      ...(hasStaleRival === true ? { hasStaleRival } : {}),
      ...(movesByQuorum === true ? { movesByQuorum } : {}),
      vrrp: Object.fromEntries(
        states.map(([group, it]) => [plainText(group), it]),
      ) as Report['vrrp'],
      fenced: (fenced as string[]).map(plainText),
      ...(priorities ? { priorities: prioritiesOf(priorities) } : {}),
      ...(modes ? { lossyModes: lossyModes.filter((it) => modes.includes(it)) } : {}),
      ...(traffic ? { traffic: trafficOf(traffic), asymmetric: asymmetric === true } : {}),
      ...(typeof hasVips === 'boolean' ? { hasVips } : {}),
      ...(trial === true ? { trial } : {}),
      ...(pathFault ? { pathFault: faultOf(pathFault) } : {}),
      problems: ([...problems, ...waiting] as SentProblem[])
        .filter(([code]) => kindOf(code)?.isShared)
        .map(([code, message, details]) =>
          problem(code as HealthCode, member, plainText(message), detailsOf(details)),
        ),
    };
    return { report, index, proofs: proofsOf(proofs) };
  } catch {
    return null;
  }
}

function detailsOf({ reason, peers, remedy }: FactDetails = {}): FactDetails {
  const textOf = (it: unknown): string | undefined =>
    typeof it === 'string' ? plainText(it) : undefined;
  return { reason: textOf(reason), peers: peers?.map(plainText), remedy: textOf(remedy) };
}

function faultOf({ groups, message, seenAgoMs, workedAgoMs }: GroupsFault): GroupsFault {
  return {
    groups: groups.map(plainText),
    message: plainText(message),
    seenAgoMs: count(seenAgoMs),
    workedAgoMs: count(workedAgoMs ?? 0) || null,
  };
}

function trafficOf({ forwards, packetsPerSecond, tcpFlows }: MemberTraffic): MemberTraffic {
  return {
    forwards: forwards === true,
    packetsPerSecond: count(packetsPerSecond),
    tcpFlows: count(tcpFlows),
  };
}

function prioritiesOf(all: Record<string, VrrpPriority>): Record<string, VrrpPriority> {
  return Object.fromEntries(
    Object.entries(all).map(([group, { ready, current, weight }]) => [
      plainText(group),
      { ready: count(ready), current: count(current), weight: count(weight) },
    ]),
  );
}

function proofsOf(all: Proofs): Proofs {
  const time = (ms: number | null): number | null => (Number.isFinite(ms) ? ms : null);
  return Object.fromEntries(
    Object.entries(all).map(([standby, { ageMs, delayMs, failure, reason }]) => [
      standby,
      {
        ageMs: time(ageMs),
        delayMs: time(delayMs),
        failure: failure === null ? null : plainText(failure),
        ...(typeof reason === 'string' && { reason: plainText(reason) }),
      },
    ]),
  );
}

function count(value: number): number {
  return Number.isSafeInteger(value) ? value : 0;
}
