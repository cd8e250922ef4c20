import type { AppendRequest, Heartbeat } from './message.ts';
import { appendOwn } from './replication.ts';
import type { RaftState } from './state.ts';
import { type Entry, EntryType, type Index, type LogId, type SnapshotMeta } from './types.ts';

/** For each heartbeat. */
const paddingEntriesMax = 1024;

/** This member lacks entries that it had: its vote is restricted until it has caught up. */
export function noteRollback(state: RaftState): void {
  state.trustedTick = Number.POSITIVE_INFINITY;
}

/** The leader steps down at the next answer, and its successor assumes nothing about any log. */
function endTerm(state: RaftState): void {
  state.becomeFollower(state.term + 1, null);
}

/** A heartbeat commits only entries that this member has acknowledged. */
export function checkHeartbeat(state: RaftState, { commit }: Heartbeat): void {
  if (commit > state.log.lastIndex) noteRollback(state);
}

/** Whether the log has other data at this index and term. A leader whose memory was rolled back uses both again. */
export function isRewritten(state: RaftState, { index, term, data }: Entry): boolean {
  const { log } = state;
  if (!state.expectsRollbacks || index <= log.compacted.index) return false;
  if (!log.matches(index, term)) return false;
  const own = log.entries(index, index + 1, 0)[0]!.data;
  return own.length !== data.length || own.some((byte, i) => byte !== data[i]);
}

/** Whether this member has committed another entry at that index. */
function contradictsCommit(state: RaftState, { index, term }: LogId): boolean {
  if (index > state.commit) return false;
  const own = state.log.term(index);
  return own === undefined ? term > state.log.compacted.term : term !== own;
}

/** False if a rollback has made the leader's log contradict this one. The request must then stay unanswered. */
export function admitAppend(state: RaftState, message: AppendRequest): boolean {
  const { prevIndex, prevTerm, entries } = message;
  const rewritten = entries.find((entry) => isRewritten(state, entry));
  if (rewritten?.term === state.term) {
    endTerm(state);
    return false;
  }
  state.isDiverged ||=
    (rewritten !== undefined && rewritten.index <= state.commit) ||
    contradictsCommit(state, { index: prevIndex, term: prevTerm }) ||
    entries.some((entry) => contradictsCommit(state, entry));
  return !state.isDiverged;
}

/** False if this member has diverged, and the snapshot would not replace its whole log. */
export function admitSnapshot(state: RaftState, { lastIndex, lastTerm }: SnapshotMeta): boolean {
  if (lastIndex > state.log.lastIndex) state.isDiverged = false;
  state.isDiverged ||= contradictsCommit(state, { index: lastIndex, term: lastTerm });
  return !state.isDiverged;
}

/**
 * Leader: a diverged member needs a snapshot beyond its own log, so that none of its indexes falls. Empty entries extend the log to
 * `wanted`, one committed batch after the other.
 */
export function padLog(state: RaftState, wanted: Index): void {
  const { log } = state;
  if (state.transferTarget !== null) return;
  const end = Math.min(wanted, state.commit + paddingEntriesMax);
  while (log.lastIndex < end) appendOwn(state, EntryType.noop, new Uint8Array());
}
