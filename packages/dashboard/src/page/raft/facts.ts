import type { NodeStatus } from '@raftwall/admin-api/client';
import { compactText, countText, latencyText } from '../common/format.ts';
import type { Tone } from '../common/tone.ts';

/** One number or word that is worth a big letter, with what stands below it. */
export interface Fact {
  readonly name: string;
  readonly value: string;
  readonly note: string;
  readonly tone: Tone;
}

/** What the node knows, in the order of its weight. No tile is red unless the verdict is. */
export function factsOf(status: NodeStatus): Fact[] {
  const worst = status.health.severity === 'error' ? 'bad' : 'warning';
  return tilesOf(status).map((it) => (it.tone === 'bad' ? { ...it, tone: worst } : it));
}

function tilesOf(status: NodeStatus): Fact[] {
  const carrier = loneCarrierOf(status);
  return [
    carrier === null
      ? activeFact(status)
      : { name: 'Active', value: carrier, note: 'carries the traffic', tone: 'active' },
    {
      name: 'Leader',
      value: status.leader ?? 'none',
      note: `term ${countText(status.term)}${status.quorum ? '' : ', no quorum'}`,
      tone: (status.leader !== null && status.quorum) || carrier !== null ? 'plain' : 'bad',
    },
    nodeFact(status, carrier),
    ...vrrpFact(status),
    {
      name: 'Flows',
      value: compactText(status.flows),
      note: kernelText(status),
      tone: 'plain',
    },
    {
      name: 'Kernel lag',
      value: countText(Math.max(0, status.commitIndex - status.kernelIndex)),
      note: `entries, of ${countText(status.commitIndex)}`,
      tone: 'plain',
    },
    {
      name: 'Uncommitted',
      value: latencyText(status.capture.oldestUncommittedMs),
      note: 'age of the oldest',
      tone: 'plain',
    },
  ];
}

/** The one MASTER while there is no quorum, as after a pair's failover. The verdict names the problem, so the tiles do not repeat it. */
function loneCarrierOf({ quorum, health }: NodeStatus): string | null {
  return !quorum && health.carriers.length === 1 ? health.carriers[0]! : null;
}

function nodeFact(status: NodeStatus, carrier: string | null): Fact {
  const [name, note] = ['This node', readinessText(status)];
  if (carrier === status.node) return { name, value: 'forwarding', note, tone: 'plain' };
  if (status.witness || status.ready) return { name, value: status.role, note, tone: 'good' };
  return { name, value: status.trial ? 'trial' : 'not ready', note, tone: 'warning' };
}

/** Without a quorum, or with the active node unreachable, the log's last word may be out of date. */
function activeFact({ active, epoch, quorum, members }: NodeStatus): Fact {
  const name = 'Active';
  if (!quorum || members.some(({ id, reachable }) => id === active && !reachable)) {
    return { name, value: 'unknown', note: `last known: ${active ?? 'none'}`, tone: 'bad' };
  }
  const tone = active === null ? 'bad' : 'active';
  return { name, value: active ?? 'none', note: `epoch ${countText(epoch)}`, tone };
}

function readinessText({ witness, ready, notReadyReason, kernel }: NodeStatus): string {
  if (witness) return 'witness: votes only';
  if (kernel.reconciling) return 'resync in progress';
  return ready ? 'ready' : (notReadyReason ?? 'no reason given');
}

function kernelText({ kernel: { entriesInKernel, entriesMax } }: NodeStatus): string {
  if (entriesInKernel === null) return 'in the table';
  const room = entriesMax === null ? '' : ` of ${compactText(entriesMax)}`;
  return `kernel ${compactText(entriesInKernel)}${room}`;
}

function vrrpFact({ vrrp }: NodeStatus): Fact[] {
  if (vrrp === null) return [];
  const { state, mode, splitVip } = vrrp;
  const tone = splitVip || state === 'FAULT' ? 'bad' : 'plain';
  return [{ name: 'VRRP', value: state, note: splitVip ? 'split brain' : `mode ${mode}`, tone }];
}
