import type { FlowFields } from '@raftwall/flow-table';
import type { ReplicatorOptions } from '../../base/options.ts';
import type { ProofParts } from '../../health/proof/parts.ts';
import { ProofAnswers } from '../../health/proof/proof-answers.ts';
import { Prover } from '../../health/proof/prover.ts';
import { SyntheticEntry } from '../../health/proof/synthetic-entry.ts';
import type { FirewallContext } from '../group/group-parts.ts';
import type { TrafficGroup } from '../group/traffic-group.ts';

export function makeProofParts(
  { node, applier }: ReplicatorOptions,
  context: FirewallContext,
  groups: readonly TrafficGroup[],
  hasForwarded: () => boolean,
): ProofParts {
  const mayWrite = (): boolean => applier.writesKernel && groups[0]!.parts.room.capacity > 0;
  const synthetic = new SyntheticEntry({ ...context, mayWrite });
  const prover = new Prover(node, {
    ...context,
    synthetic,
    isActive: () => groups.some(({ role }) => role.name === 'active'),
    forwards: () => hasForwarded() && groups.some(isStandby),
    isReplicated: (entry) => isReplicated(entry, groups[context.selectors.indexOf(entry)]),
    oldestUncommittedMs: () => Math.max(...groups.map((it) => it.parts.capture.overdueMs)),
  });
  const kernelIndex = (): number =>
    Math.min(
      context.appliedIndex(),
      ...groups.filter(isStandby).map((it) => it.applier.kernelIndex),
    );
  const onDifference = (): void => {
    for (const { parts } of groups) parts.resync.pace.requireFull();
  };
  const isReady = (): boolean => groups.some(isStandby);
  return {
    synthetic,
    prover,
    answers: new ProofAnswers(node, { ...context, synthetic, kernelIndex, isReady, onDifference }),
  };
}

function isStandby({ role, isReady }: TrafficGroup): boolean {
  return role.name === 'standby' && isReady;
}

/** Only the active node knows the age of a flow in mode `delayed`. */
function isReplicated(entry: FlowFields, group: TrafficGroup | undefined): boolean {
  if (group === undefined) return false;
  const { capture, domain } = group.parts;
  const { admission } = capture;
  if (!admission.isAdmitted(entry) || !domain.contains(entry) || !domain.isForwarded(entry)) {
    return false;
  }
  if (group.role.name === 'active') return capture.isDue(entry);
  return isStandby(group) && admission.rules.of(entry).mode !== 'delayed';
}
