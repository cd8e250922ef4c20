import { WriteResult } from '../messages/peer-message.ts';

/** The planner's decision for one flow. */
export interface Decision {
  /** `create` first deletes the entries that the look-up has found under the flow's tuples. `renew` sets only the timeout. */
  readonly action: 'none' | 'look-up' | 'create' | 'update' | 'renew' | 'mark' | 'delete';
  /** The `WriteResult` of the write, unless the kernel returns an error for the action. */
  readonly result: number;
  readonly seconds: number;
  readonly setsLiberal?: boolean;
  /**
   * Set if the looked-up entry has state that the log lacks, and so is to be reported to the active node. `same`: the entry is of the
   * planned flow's connection. `next`: the entry is of the tuple's next connection, whose last packet was `seconds` ago.
   */
  readonly reports?: 'same' | 'next';
}

export const refuse = (result: number): Decision => ({ action: 'none', result, seconds: 0 });

export function take(action: Decision['action'], seconds = 0): Decision {
  return { action, result: WriteResult.taken, seconds };
}

export const nothing = take('none');
export const lookUp = take('look-up');
export const report: Decision = { ...nothing, reports: 'same' };
