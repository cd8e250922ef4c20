import { type Coverage, type NodeStatus, sessionsText } from '@raftwall/admin-api/client';
import { countText, percentText, pluralText } from '../common/format.ts';
import type { Tone } from '../common/tone.ts';

/** How many sessions would survive a failover now. */
export interface Survival {
  readonly tone: Tone;
  readonly value: string;
  readonly notes: readonly string[];
}

/** It never promises more than the verdict, and is red only if the verdict is. */
export function survivalOf({ coverage, health, trial }: NodeStatus): Survival {
  const worst = health.severity === 'error' ? 'bad' : 'warning';
  const counts = coverage ? [replicatedText(coverage)] : [];
  if (trial || health.trial) {
    return {
      tone: 'plain',
      value: 'in a trial',
      notes: ['Run `raftwall trial report` for a forecast.', ...counts],
    };
  }
  if (health.standbys.length === 0) {
    return {
      tone: worst,
      value: 'at risk',
      notes: ['No standby is known to be ready, so a failure could end all sessions.'],
    };
  }
  if (!coverage) {
    return {
      tone: 'warning',
      value: 'unknown',
      notes: ['The sessions have not been counted yet.'],
    };
  }
  if (!health.replicatedFlowsSafe) {
    return {
      tone: 'warning',
      value: 'not protected',
      notes: [...counts, 'A failover may still lose them.'],
    };
  }
  const { share, sessions } = coverage;
  if (sessions?.unproven) {
    return {
      tone: 'warning',
      value: `${countText(sessions.unproven)} unproven`,
      notes: [
        `${sessionsText(sessions)}.`,
        'Run `raftwall drill` on the MASTER to test their path.',
      ],
    };
  }
  const value = `${percentText(share)} would survive`;
  if (share === 1) return { tone: 'good', value, notes: counts };
  return { tone: share === 0 ? worst : 'warning', value, notes: counts };
}

function replicatedText({ replicated, forwarded }: Coverage): string {
  if (forwarded === 0) return 'No forwarded sessions were counted.';
  return `${countText(replicated)} of ${pluralText(forwarded, 'session')} ${replicated === 1 ? 'is' : 'are'} replicated.`;
}
