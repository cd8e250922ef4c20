import type { RefusalCode } from '../../base/errors.ts';
import type { Conclusion, Findings } from '../judge/rule.ts';
import type { MoveRequest } from './kinds.ts';

/** What the check has chosen. */
export interface MovePlan {
  /** The firewalls that may get the traffic. */
  readonly targets: readonly string[];
  /** The traffic groups that leave the origin. */
  readonly groups: readonly string[];
}

export interface Move {
  readonly request: MoveRequest;
  /** Empty until the first check. */
  readonly plan: MovePlan;
  /** From 1. */
  readonly tries: number;
  /** What the earlier tries have shown. */
  readonly findings: Findings;
  /** An operator has taken the drain back. */
  readonly isCancelled: boolean;
  /** When it is given up, if it is still waiting for its turn. */
  readonly deadlineMs: number;
}

export type Activity =
  | { readonly name: 'idle' }
  | {
      readonly name: 'checking' | 'sampling' | 'moving' | 'judging' | 'returning';
      readonly move: Move;
    }
  /** Another node's move, or a change of the rules, has this firewall and its counters until then. */
  | { readonly name: 'targeted' | 'changing-rules'; readonly id: string; readonly untilMs: number };

export interface MoveState {
  readonly activity: Activity;
  /** Each move waits at least until `dueMs`. */
  readonly queue: readonly { readonly move: Move; readonly dueMs: number }[];
  /** The id of a change of the rules that waits. It goes first, because it already holds the other firewalls. */
  readonly waitingRules: string | null;
}

export interface Refusal {
  /** `elsewhere`: the origin has lost the traffic meanwhile, so the request should go to the new one. */
  readonly code: RefusalCode | 'elsewhere';
  readonly message: string;
  /** If the target is worse: the sentence that says how. */
  readonly difference?: string;
}

export interface MoveOutcome {
  /** Absent if no traffic has moved. */
  readonly conclusion?: Conclusion | undefined;
  readonly hasReturned?: boolean;
  /** Why the traffic is not back on the origin although it should be. */
  readonly returnError?: string | undefined;
  /** Why the move has not begun, or has not been completed. */
  readonly refusal?: Refusal | undefined;
}

/** The result of the effect that the present state has started. */
export type StepResult =
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  | { readonly kind: 'target-busy' }
  | { readonly kind: 'checked'; readonly plan: MovePlan }
  | { readonly kind: 'sampled' }
  | { readonly kind: 'moved' }
  /** `stops`: how much has stopped on the target. The rest holds if the traffic stays there. */
  | ({ readonly kind: 'judged'; readonly stops: 'nothing' | 'some' | 'all' } & MoveOutcome)
  | ({ readonly kind: 'returned' } & MoveOutcome);

export type MoveInput =
  | { readonly kind: 'request'; readonly request: MoveRequest }
  /** An origin wants this firewall as its target, or still does. */
  | { readonly kind: 'reserve'; readonly id: string }
  | { readonly kind: 'change-rules'; readonly id: string }
  /** Ends either of the two. */
  | { readonly kind: 'release'; readonly id: string }
  | { readonly kind: 'undrain' }
  | { readonly kind: 'tick' }
  | (StepResult & { readonly id: string });

export interface MoveFacts {
  readonly nowMs: number;
  /** The pause after a busy target. It differs between members, so that two origins do not keep blocking each other. */
  readonly retryMs: number;
}

export type MoveEffect =
  | { readonly kind: 'check' | 'sample' | 'move' | 'judge' | 'return'; readonly move: Move }
  /** The move waits again, and must free its targets meanwhile. */
  | { readonly kind: 'pause'; readonly move: Move }
  | { readonly kind: 'finish'; readonly move: Move; readonly outcome: MoveOutcome };
