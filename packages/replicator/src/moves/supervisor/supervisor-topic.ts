import { formats, topic } from '../../cluster/calls/topic.ts';
import type { DrillTraffic } from '../../views/admin-port.ts';

/** A `hand-over` leaves a MASTER with a failed path. It is under way before its origin begins to watch. */
type MoveKind = 'transfer' | 'drain' | 'failback' | 'drill' | 'hand-over';

/** A move that is a choice. Its *origin* is the firewall that carries the traffic before it. */
export interface MovePlan {
  readonly id: string;
  readonly kind: MoveKind;
  readonly groups: readonly string[];
  /** The firewalls that may get the traffic. A drain or a hand-over may have several. */
  readonly targets: readonly string[];
  /** It is judged, but the traffic never returns. */
  readonly isForced?: boolean;
}

export interface MoveOutcome {
  /** The firewall that got the traffic. */
  readonly target: string;
  /** Absent if the traffic did not move. */
  readonly traffic?: DrillTraffic;
  readonly hasReturned: boolean;
  /** Why the traffic is not back although it should be. */
  readonly returnError?: string;
}

/**
 * To the origin. It answers when the move may begin.
 * It answers `failback` if it is busy with one, and `busy` for any other move.
 */
export const beginMove = topic<MovePlan, 'begun' | 'busy' | 'failback'>(
  'move-begin',
  formats.json(),
  formats.json(),
);

/** To the origin. It answers when its failback has been judged, and undone if that was needed. */
export const awaitFailback = topic<null, true>('move-await', formats.json(), formats.json());

/** To the origin. It answers when it has judged the move. */
export const endMove = topic<{ readonly id: string; readonly isCancelled: boolean }, MoveOutcome>(
  'move-end',
  formats.json(),
  formats.json(),
);

/** To the target: why the move has failed there, or null if an operator wants to try again. The answer is whether that has changed anything. */
export const moveFailure = topic<string | null, boolean>(
  'move-failure',
  formats.json(),
  formats.json(),
);

/** To a target: whether the next move of these groups to it is one that its origin judges. */
export const expectMove = topic<
  { readonly groups: readonly string[]; readonly isExpected: boolean },
  true
>('move-expect', formats.json(), formats.json());
