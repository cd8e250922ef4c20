import type { Coverage, NodeStatus } from '@raftwall/admin-api/client';
import { error, type Finding, orOk, warning } from '@raftwall/daemon/host-checks';
import { classText, coverageText } from '../output/coverage-text.ts';
import { flowLine } from '../output/flow-line.ts';

/** Nobody chooses these. The other reasons come from the filter, which may be meant. */
const errors: ReadonlySet<Coverage['classes'][number]['reason']> = new Set([
  'nat-to-firewall',
  'no-group',
  'table-full',
]);

/** The forwarded flows of the active kernels that would not survive a failover. */
export function coverageChecks({ coverage, active, health, trial }: NodeStatus): Finding[] {
  // The MASTER may be the firewall that has yet to join. If it is not, the daemon reports a problem.
  if (trial && active === null) return [];
  if (!coverage) {
    const trouble = {
      found: active === null ? 'no node is active' : `${active} has not reported its coverage`,
      meaning: 'it is not known which flows would survive a failover',
      remedy: 'run doctor again when a node of this version is active',
    };
    return [warning('coverage.flows', { ...trouble, code: 'check-skipped' })];
  }
  const troubles = coverage.classes.map((it) =>
    (errors.has(it.reason) ? error : warning)('coverage.flows', {
      found: `${classText(it)}, for example: ${flowLine(it.example)}`,
      meaning: `${it.cause} A failover loses these flows.`,
      remedy: it.remedy,
    }),
  );
  // Without a standby the daemon reports a problem of its own.
  if (!coverage.hasStandby) return troubles;
  return orOk('coverage.flows', troubles, coverageText(coverage, health?.sessionsSafe));
}
