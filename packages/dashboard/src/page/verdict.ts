import { groupedAdvice, type NodeStatus } from '@raftwall/admin-api/client';

/** The top of the page. */
export interface Verdict {
  readonly tone: 'good' | 'warning' | 'bad';
  readonly headline: string;
  /** The worst first. */
  readonly reasons: readonly Reason[];
}

export interface Reason {
  readonly text: string;
  /** Of a problem that the node reports. */
  readonly code?: string;
  readonly tone?: Verdict['tone'] | 'plain';
  readonly advice?: string;
}

const TONES = { ok: 'good', warning: 'warning', error: 'bad' } as const;

/** The node's own health, so that the page cannot disagree with `raftwall status`. */
export function verdictOf({ health }: NodeStatus): Verdict {
  if (health === undefined) {
    return {
      tone: 'warning',
      headline: 'This node runs another release. Reload the page.',
      reasons: [],
    };
  }
  const reasons = health.problems.map(({ code, severity, message, cause, remedy }) => {
    return { text: message, code, tone: TONES[severity], advice: `${cause} ${remedy}` };
  });
  const advice = groupedAdvice(health).map(({ code, message, cause, remedy }): Reason => {
    return { text: message, code, tone: 'plain', advice: `${cause} ${remedy}` };
  });
  const isUnproven = health.severity === 'ok' && health.sessionsSafe === false;
  return {
    tone: isUnproven ? 'warning' : TONES[health.severity],
    headline: health.summary,
    reasons: [...reasons, ...advice],
  };
}
