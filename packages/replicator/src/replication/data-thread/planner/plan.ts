import assert from 'node:assert/strict';
import { WriteResult } from '../messages/peer-message.ts';
import { type Decision, refuse, take } from './decision.ts';
import { planEnd } from './plan-end.ts';
import { type Found, Reason, type Role, type Wanted } from './plan-facts.ts';
import { planMove } from './plan-move.ts';
import { planRecord } from './plan-record.ts';
import { planRow } from './plan-row.ts';

declare const planned: unique symbol;

/** Only `plan` can make one, and `FlowBatch` sends nothing else to the kernel. */
export type Command = Decision & { readonly [planned]: true };

/**
 * Chooses every command for a flow. It is pure, and docs/internals/data-thread.md has its cases in one table.
 *
 * @param found null at first. Most flows need no look-up, and the others get the action `look-up`.
 */
export function plan(wanted: Wanted, found: Found | null, role: Role): Command {
  const decision = decide(wanted, found, role);
  assert(found === null || decision.action !== 'look-up', 'an entry is looked up twice');
  return decision as Command;
}

function decide(wanted: Wanted, found: Found | null, role: Role): Decision {
  const { reason, flow } = wanted;
  if (reason === Reason.delete) return take('delete');
  if (reason === Reason.mark) return take('mark');
  if (reason === Reason.copy) return take('create', flow.timeoutSeconds);
  if (reason >= Reason.closed) return planEnd(wanted, found, role);
  // An entry outside the replication filter belongs to this firewall alone.
  if (found?.same && !role.isReplicated(found.same)) return refuse(WriteResult.originalInUse);
  if (found?.other && !role.isReplicated(found.other)) return refuse(WriteResult.replyInUse);
  if (reason === Reason.pending) return planRecord(wanted, found, role);
  if (role.mode === 'blocked') return refuse(WriteResult.obsolete);
  return reason <= Reason.dumped ? planRow(wanted, found, role) : planMove(wanted, found, role);
}
