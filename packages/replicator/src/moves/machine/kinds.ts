type MoveKind = 'transfer' | 'drain' | 'removal' | 'drill' | 'failback' | 'hand-over' | 'stop';

/** The wish to move traffic. The *origin* is the firewall that carries the traffic now, and the *target* gets it. */
export interface MoveRequest {
  readonly id: string;
  readonly kind: MoveKind;
  /** null if no traffic has to leave a firewall, as when only leadership moves. */
  readonly origin: string | null;
  /** null: any firewall that is no worse than the origin. */
  readonly target: string | null;
  /** null: all traffic groups that the origin carries when it is this move's turn. */
  readonly groups: readonly string[] | null;
  readonly isForced?: boolean | undefined;
  /** How long nothing may go on before the traffic returns. */
  readonly waitMs?: number | undefined;
  /** The traffic returns even if it works on the target, as in most drills. */
  readonly alwaysReturns?: boolean;
}

export interface MoveRules {
  /** Whether a target that is worse than the origin is refused. */
  readonly isChecked: boolean;
  /** Whether the firewalls count packets, to see if the sessions go on. */
  readonly isJudged: boolean;
  /** When the traffic returns: if any group of sessions stops, only if no session goes on, or never. */
  readonly undo: 'any-stop' | 'total-stop' | 'never';
  /**
   * What happens while the machine is busy.
   *
   * - `command`: it waits for its turn. But it is refused beside another command, whose operator would not expect it.
   * - `waits`: it waits for its turn.
   * - `if-idle`: it is dropped. The traffic moves all the same, and the target records the result.
   * - `at-once`: everything else is given up.
   */
  readonly turn: 'command' | 'waits' | 'if-idle' | 'at-once';
}

/**
 * A *hand-over* leaves a MASTER that has a failed path. Sessions are failing already, so the role machine begins it without delay, and a
 * return would break those sessions again. A *stop* of raftwalld leaves no origin that could judge.
 */
const rulesByKind: Readonly<Record<MoveKind, MoveRules>> = {
  transfer: { isChecked: true, isJudged: true, undo: 'any-stop', turn: 'command' },
  drain: { isChecked: true, isJudged: true, undo: 'any-stop', turn: 'command' },
  removal: { isChecked: true, isJudged: true, undo: 'any-stop', turn: 'command' },
  drill: { isChecked: true, isJudged: true, undo: 'any-stop', turn: 'command' },
  failback: { isChecked: true, isJudged: true, undo: 'any-stop', turn: 'waits' },
  'hand-over': { isChecked: false, isJudged: true, undo: 'total-stop', turn: 'if-idle' },
  stop: { isChecked: true, isJudged: false, undo: 'never', turn: 'at-once' },
};

/** `--force` skips the check. It also leaves the traffic on the target, except in a drill. */
export function rulesOf({ kind, isForced }: MoveRequest): MoveRules {
  const rules = rulesByKind[kind];
  if (!isForced) return rules;
  return { ...rules, isChecked: false, undo: kind === 'drill' ? rules.undo : 'never' };
}
