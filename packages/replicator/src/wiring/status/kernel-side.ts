import { hasStaleMaster, hasStaleRival } from '../../cluster/role/contact.ts';
import { TrackAge } from '../../cluster/role/rank.ts';
import type { DigestWatch } from '../../health/verify/digest-watch.ts';
import type { KernelSide } from '../../operator/member/administered-node.ts';
import type { KernelStatus, LocalGroupStatus, SyncStatus, VrrpStatus } from '../../views/status.ts';
import type { Firewall } from '../firewall/firewall.ts';
import type { TrafficGroup } from '../group/traffic-group.ts';
import { steeringStatusOf } from './steering-report.ts';
import { trafficReportOf } from './traffic-report.ts';

interface StatusParts {
  readonly firewall: Firewall | null;
  readonly digestWatch: DigestWatch;
}

const witnessReason =
  'this member is a witness: it votes and keeps the log, and carries no traffic';
const noCapture = { lastProposed: 0, lastApplied: 0, oldestUncommittedMs: 0 };

/** The part of the status that is about kernel, capture and VRRP. @param failure why the storage has failed, or null */
export function kernelSideOf(
  parts: StatusParts,
  mode: VrrpStatus['mode'] | null,
  failure: string | null,
): KernelSide {
  const witness = parts.firewall === null;
  const groups = (parts.firewall?.groups ?? []).map((group) => ({
    name: group.name,
    local: localStatus(group, mode),
  }));
  const steering = parts.firewall?.context.steering() ?? null;
  const unready = groups.find(({ local }) => !local.ready);
  const reason = unready === undefined ? null : whyNot(unready, groups.length);
  const notReady = parts.firewall?.groups.find((it) => !it.isReady)?.notReady;
  return {
    witness,
    ...(notReady && { notReady: { reason: notReady.reason, peers: notReady.peers } }),
    ...(parts.firewall?.options.applier.writesKernel === false && { trial: true }),
    ...(parts.firewall && mode && seesStaleRival(parts.firewall) && { hasStaleRival: true }),
    kernelIndex: witness ? 0 : Math.min(...groups.map(({ local }) => local.kernelIndex)),
    ready: !witness && unready === undefined,
    notReadyReason: witness ? (failure ?? witnessReason) : reason,
    vrrp: groups[0]?.local.vrrp ?? null,
    capture: groups[0]?.local.capture ?? noCapture,
    sync: syncStatus(parts.firewall),
    routing: parts.firewall?.context.routeSink?.status ?? null,
    steering: steering && steeringStatusOf(steering),
    restore: parts.firewall?.restore?.status ?? null,
    kernel: kernelStatus(parts),
    locals: new Map(groups.map(({ name, local }) => [name, local])),
    packets: parts.firewall && trafficReportOf(parts.firewall),
  };
}

function seesStaleRival({ groups, context }: Firewall): boolean {
  const nowMs = context.clock.nowMs();
  return groups.some(
    ({ beacons: { peers } }) =>
      hasStaleRival(peers, nowMs) || hasStaleMaster(peers, nowMs, -TrackAge.ahead),
  );
}

function whyNot(
  { name, local }: { readonly name: string; readonly local: LocalGroupStatus },
  groups: number,
): string | null {
  return groups === 1 ? local.notReadyReason : `group ${name}: ${local.notReadyReason}`;
}

function localStatus(group: TrafficGroup, mode: VrrpStatus['mode'] | null): LocalGroupStatus {
  const { activity, readinessSink, applier } = group;
  const { capture } = group.parts;
  const { state, priority } = activity;
  const splitVip = group.role.name === 'fenced';
  return {
    ready: group.isReady,
    notReadyReason: group.notReadyReason,
    kernelIndex: applier.kernelIndex,
    vrrp:
      mode === null
        ? null
        : {
            mode,
            state,
            splitVip,
            trackFileValue: readinessSink.value,
            ...(priority && { priority }),
          },
    capture: {
      lastProposed: capture.window.outbox.lastProposed,
      lastApplied: capture.window.outbox.lastApplied,
      oldestUncommittedMs: Math.round(capture.oldestUncommittedMs),
    },
  };
}

function syncStatus(firewall: Firewall | null): SyncStatus | null {
  if (!firewall?.context.rules.hasSync) return null;
  const { syncProtected, syncUnprotected } = firewall.context.counters;
  return { protected: syncProtected, unprotected: { ...syncUnprotected } };
}

function kernelStatus({ firewall, digestWatch }: StatusParts): KernelStatus {
  const groups = firewall?.groups.map(({ parts }) => parts) ?? [];
  const { kernel, counters } = firewall?.context ?? {};
  const entriesMax = groups[0]?.room.entriesMax ?? Number.POSITIVE_INFINITY;
  const { resync } = groups.find((it) => it.resync.progress) ?? groups[0] ?? {};
  return {
    entriesInKernel: kernel?.count() ?? null,
    entriesMax: Number.isFinite(entriesMax) ? entriesMax : null,
    queued: groups.reduce((sum, { applier }) => sum + applier.queued, 0),
    failuresByErrno: counters?.kernelFailures ?? {},
    overruns: counters?.overruns ?? 0,
    reconciling: Boolean(resync?.progress),
    reconcileProgress: resync?.progress ? { ...resync.progress } : null,
    lastReconcile: resync?.last ?? null,
    tableDifference: digestWatch.difference,
  };
}
