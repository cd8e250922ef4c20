/**
 * The planner chooses every command that raftwall sends to a kernel for a flow. It is a pure function of three things:
 * - `wanted`: a flow, and the reason why it is submitted (`plan-facts.ts`).
 * - `found`: the kernel entries that have one of the flow's tuples, or null before a look-up.
 * - `role`: this firewall's injection mode, and whether kernel events have been lost.
 *
 * The flow is usually a row or a pending record. A row is a committed flow in the replicated table. A pending record is a connection of which
 * this node knows more than the log does. An order is an explicit request to delete, mark or create one entry in this kernel.
 *
 * The reason selects the file: `plan-record.ts` for a pending record, `plan-row.ts` for a row, `plan-move.ts` when a row's packets move to
 * another firewall, and `plan-end.ts` for an entry without a row. docs/internals/data-thread.md has all cases in one table.
 *
 * Invariants:
 * - A plan asks for one look-up at most. With `found`, it always decides.
 * - `delete` is only for a flow without a row, or for an operator's order. A record or a row removes an entry only by replacing it (`create`).
 * - While injection is blocked, only records and orders are written.
 * - The active node's kernel is authoritative, so no row replaces or deletes an entry there.
 */
import { invariant } from '../../../base/invariant.ts';
import { WriteResult } from '../messages/peer-message.ts';
import { type Decision, refuse, take } from './decision.ts';
import { planEnd } from './plan-end.ts';
import { type Found, Reason, type Role, type Wanted } from './plan-facts.ts';
import { planMove } from './plan-move.ts';
import { planRecord } from './plan-record.ts';
import { planRow } from './plan-row.ts';

declare const planned: unique symbol;

/** Only `plan` can make a `Command`, and `FlowBatch` sends nothing else to the kernel. */
export type Command = Decision & { readonly [planned]: true };

/** @param found null at the first call. Most flows need no look-up. The others get the action `look-up`, and are then planned again. */
export function plan(wanted: Wanted, found: Found | null, role: Role): Command {
  const decision = decide(wanted, found, role);
  checkDecision(decision, wanted, found, role);
  return decision as Command;
}

function checkDecision(
  { action }: Decision,
  { reason }: Wanted,
  found: Found | null,
  { mode }: Role,
): void {
  if (action === 'none' || reason >= Reason.delete) return;
  if (action === 'look-up') {
    invariant(found === null, 'a plan asks for one look-up at most');
    return;
  }
  invariant(action !== 'mark', 'only an order sets a mark alone');
  invariant(action !== 'delete' || reason >= Reason.closed, 'only a flow without a row is deleted');
  if (reason === Reason.pending) return;
  invariant(mode !== 'blocked', 'no row is written while injection is blocked');
  const removesEntry =
    action === 'delete' || (action === 'create' && Boolean(found?.same ?? found?.other));
  invariant(
    mode !== 'active' || !removesEntry,
    "no row removes an entry from the active node's kernel",
  );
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
