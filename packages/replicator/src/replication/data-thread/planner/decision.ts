import { WriteResult } from '../messages/peer-message.ts';

/** What a rule of the planner answers. */
export interface Decision {
  /** `create` first deletes the entries that were found. `renew` sets only the timeout. */
  readonly action: 'none' | 'look-up' | 'create' | 'update' | 'renew' | 'mark' | 'delete';
  /** The `WriteResult`, if the kernel takes the action. */
  readonly result: number;
  readonly seconds: number;
  readonly setsLiberal?: boolean;
  /** The entry is news for the log: about the `same` connection, or about the tuple's `next` one, which had its last packet `seconds` ago. */
  readonly reports?: 'same' | 'next';
}

export const refuse = (result: number): Decision => ({ action: 'none', result, seconds: 0 });

export function take(action: Decision['action'], seconds = 0): Decision {
  return { action, result: WriteResult.taken, seconds };
}

export const nothing = take('none');
export const lookUp = take('look-up');
export const report: Decision = { ...nothing, reports: 'same' };
