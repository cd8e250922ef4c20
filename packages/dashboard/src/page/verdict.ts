import {
  groupedAdvice,
  groupedProblems,
  type HealthProblem,
  type NodeStatus,
  plannedText,
  verdictLevel,
} from '@raftwall/admin-api/client';

/** The top of the page. */
export interface Verdict {
  readonly tone: 'good' | 'warning' | 'bad' | 'plain';
  readonly headline: string;
  /** The worst first. */
  readonly reasons: readonly Reason[];
}

export interface Reason {
  readonly text: string;
  readonly isPlanned?: boolean;
  /** Of a problem that the node reports. */
  readonly code?: string;
  readonly tone?: Verdict['tone'];
  readonly advice?: string;
  readonly consequences?: readonly Reason[];
}

const TONES = { ok: 'good', warning: 'warning', error: 'bad' } as const;

/** The node's own health, so that the page cannot disagree with `raftwall status`. */
export function verdictOf({ health }: NodeStatus): Verdict {
  const reasons = groupedProblems(health).map((it) => ({
    ...reasonOf(it),
    consequences: it.consequences.map(reasonOf),
  }));
  const advice = groupedAdvice(health).map((it): Reason => ({ ...reasonOf(it), tone: 'plain' }));
  const text = plannedText(health);
  const planned = text === null ? [] : [{ text, isPlanned: true }];
  return {
    tone: TONES[verdictLevel(health)],
    headline: health.summary,
    reasons: [...reasons, ...planned, ...advice],
  };
}

function reasonOf({ code, severity, message, cause, remedy }: HealthProblem): Reason {
  return { text: message, code, tone: TONES[severity], advice: `${cause} ${remedy}` };
}
