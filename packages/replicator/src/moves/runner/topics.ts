import { formats, topic } from '../../cluster/calls/topic.ts';
import type { LastMove } from '../../views/status.ts';
import type { Blame } from '../judge/rule.ts';
import type { MoveRequest } from '../machine/kinds.ts';
import type { MoveOutcome } from '../machine/state.ts';

/** To an origin, which answers when its machine has finished the move. With null, it answers at once that it takes requests. */
export const runMove = topic<MoveRequest | null, MoveOutcome>(
  'move-run',
  formats.json(),
  formats.json(),
);

/** To a member that was drained for its removal, when that has failed. */
export const undoRemoval = topic<void, true>('move-undrain', formats.none, formats.json());

/** To a target, every few seconds. `lifted`: it had a bar, and needs a moment to become ready. */
export const reserveTarget = topic<
  { readonly id: string; readonly liftsBar: boolean },
  'busy' | 'reserved' | 'lifted'
>('move-reserve', formats.json(), formats.json());

/** To a target: the traffic comes now. For a failback, that lets it offer its priority. It answers false if it no longer wants the traffic. */
export const announceMove = topic<
  { readonly groups: readonly string[]; readonly isFailback: boolean },
  boolean
>('move-announce', formats.json(), formats.json());

/** To all members. It frees the targets. */
export const endMove = topic<MoveEnd, true>('move-end-all', formats.json(), formats.json());

export interface MoveEnd {
  readonly id: string;
  readonly groups: readonly string[];
  /** Absent if no traffic has moved. */
  readonly result?: LastMove | undefined;
  /** Present if the target gets a bar. */
  readonly blame?: Blame | undefined;
}
