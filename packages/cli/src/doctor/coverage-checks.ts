import type { Coverage, NodeStatus } from '@raftwall/admin-api/client';
import { type Finding, failed, orOk, unintendedReasons } from '@raftwall/daemon/host-checks';
import { classText, coverageText } from '../output/coverage-text.ts';
import { flowLine } from '../output/flow-line.ts';

/** The forwarded flows of the active kernels that would not survive a failover. */
export function coverageChecks({ coverage, active, health, trial }: NodeStatus): Finding[] {
  // The MASTER may be the firewall that has yet to join. If it is not, the daemon reports a problem.
  if (trial && active === null) return [];
  if (!coverage) {
    const trouble = {
      found: active === null ? 'no node is active' : `${active} has not reported its coverage`,
      meaning: 'it is not known which flows would survive a failover',
      remedy: 'start keepalived and raftwalld on the firewall that should be active',
    };
    return [failed('check-skipped', 'coverage', trouble)];
  }
  // The daemon has judged whether the unintended classes together are a risk.
  const judged =
    health.problems.find(({ code }) => code === 'flows-not-replicated')?.reason ?? null;
  const troubles = coverage.classes.map((it) =>
    failed('flows-not-replicated', unintendedReasons.includes(it.reason) ? judged : 'tolerated', {
      found: `${classText(it)}, for example: ${flowLine(it.example)}`,
      meaning: `${it.cause} A failover loses these flows.`,
      remedy: it.remedy,
    }),
  );
  troubles.push(...unprovenChecks(coverage));
  // Without a standby the daemon reports a problem of its own.
  if (!coverage.hasStandby) return troubles;
  return orOk('coverage.flows', troubles, coverageText(coverage, health.sessionsSafe));
}

/** From the counts, because the alarm of the problem may still wait. */
function unprovenChecks(coverage: Coverage): Finding[] {
  if (!coverage.sessions?.unproven) return [];
  const places = new Set(coverage.untested?.map(({ message }) => message));
  const found = [`${coverageText(coverage)}.`, ...places].join(' ');
  return [failed('sessions-unproven', null, { found })];
}
