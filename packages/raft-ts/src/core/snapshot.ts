import { assert } from './assert.ts';
import type { ConfigHistory } from './config.ts';
import type { RaftLog } from './log.ts';
import type { RaftMessage } from './message.ts';
import type { Progress } from './progress.ts';
import type { SnapshotDue } from './ready.ts';
import type { Index, NodeId, Role, SnapshotMeta, Term } from './types.ts';

/** The part of `RaftState` that snapshots act on. The members are described there. */
interface SnapshotState {
  readonly id: NodeId;
  readonly options: { readonly electionTicksMin: number; readonly electionTicksMax: number };
  readonly log: RaftLog;
  readonly configs: ConfigHistory;
  readonly generationStart: Index;
  readonly role: Role;
  readonly leader: NodeId | null;
  readonly term: Term;
  readonly commit: Index;
  readonly now: number;
  readonly progress: ReadonlyMap<NodeId, Progress>;
  readonly snapshotsDue: SnapshotDue[];
  readonly isStateLost: boolean;
  applied: Index;
  applying: Index;
  restoreDue: SnapshotMeta | null;
  restoring: SnapshotMeta | null;
  isConfigChanged: boolean;
  commitTo(index: Index): void;
  sendDurable(message: RaftMessage, index: Index): void;
  withdrawAcknowledgements(from: Index): void;
}

/** Election timeouts that a member may be silent before a snapshot for it is given up. */
export const silentElectionsMax = 4;

/** Leader: tells the caller, once, that this member needs a snapshot. It must be there to take it. */
export function requestSnapshot(state: SnapshotState, to: NodeId, peer: Progress): void {
  const isActive = state.now - peer.lastActiveTick <= state.options.electionTicksMin;
  if (peer.isSnapshotRequested || !isActive) return;
  peer.isSnapshotRequested = true;
  const { log, generationStart } = state;
  const from = Math.max(log.compacted.index, peer.wantedSnapshot ?? 0, generationStart);
  state.snapshotsDue.push({ to, from });
}

/**
 * Leader: the log behind this index is needed by members to whom a snapshot is on its way; cutting it off would make the
 * snapshot useless on arrival. Members that are silent for so long that their transfer is given up have no claim.
 */
export function snapshotFloor(state: SnapshotState): Index {
  const { electionTicksMin, electionTicksMax } = state.options;
  // A transfer counts the silence from when the member is no longer active.
  const silentTicksMax = electionTicksMin + silentElectionsMax * electionTicksMax;
  let floor = Number.POSITIVE_INFINITY;
  for (const peer of state.progress.values()) {
    const isHeard = state.now - peer.lastActiveTick <= silentTicksMax;
    if (isHeard && peer.pendingSnapshot > 0) floor = Math.min(floor, peer.pendingSnapshot);
  }
  return floor;
}

/**
 * A snapshot is durable here. What it holds is committed, whoever sent it and in whatever term, so it is never wrong to take
 * it. A log that holds its last entry stays as it is: what follows there may have been acknowledged (the log matching
 * property vouches for what precedes). Any other log conflicts with it, or ends before it, and is given up.
 *
 * @returns Whether the state machine must be restored before anything else is applied.
 */
export function installSnapshot(state: SnapshotState, meta: SnapshotMeta): boolean {
  const { lastIndex, lastTerm, config, configIndex } = meta;
  const isNews = lastIndex > state.commit;
  const isGivenUp = isNews && !state.log.matches(lastIndex, lastTerm);
  if (isGivenUp) {
    state.log.reset({ index: lastIndex, term: lastTerm });
    state.withdrawAcknowledgements(lastIndex + 1);
    state.configs.reset(config, configIndex);
    state.isConfigChanged = true;
  }
  if (isNews) state.commitTo(lastIndex);
  if (!state.isStateLost || lastIndex < state.log.compacted.index) return false;
  if (!isGivenUp) adoptConfig(state, meta);
  state.restoreDue = meta;
  return true;
}

/** The configuration went with the state; what this member had in its place may be out of date. */
function adoptConfig(state: SnapshotState, { config, configIndex, lastIndex }: SnapshotMeta): void {
  state.configs.rebase(config, configIndex, lastIndex);
  state.configs.commit(state.commit);
  state.isConfigChanged = true;
}

/** Hands out the restoration that is due once the log has made room for it. */
export function takeRestore(state: SnapshotState): SnapshotMeta | null {
  if (!isRestoreReady(state)) return null;
  state.restoring = state.restoreDue;
  state.restoreDue = null;
  // The snapshot holds what was handed out and is not applied yet.
  state.applying = state.applied;
  return state.restoring;
}

export function isRestoreReady(state: SnapshotState): boolean {
  return state.restoreDue !== null && state.restoring === null && state.log.isResetDurable;
}

/** The state machine holds the snapshot: the leader learns of it only now. */
export function onRestored(state: SnapshotState, index: Index): void {
  assert(state.restoring?.lastIndex === index, 'another snapshot was restored than handed out');
  state.restoring = null;
  state.applied = index;
  state.applying = index;
  state.configs.apply(index);
  state.log.trim(index);
  if (state.role === 'follower' && state.leader !== null) acknowledge(state, state.leader, index);
}

/** Tells the leader that the log is here up to `index`, as soon as it is durable. */
export function acknowledge(state: SnapshotState, to: NodeId, index: Index): void {
  const { id: from, term } = state;
  const kind = 'append-response';
  const answer = { kind, from, to, term, success: true, index, hintIndex: 0, hintTerm: 0 } as const;
  state.sendDurable(answer, index);
}
