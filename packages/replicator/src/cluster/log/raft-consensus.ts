import {
  archiveBytes,
  packArchive,
  type RaftNode,
  type SnapshotMeta,
  type SnapshotStore,
} from 'raft-ts';
import type {
  Backup,
  BackupInfo,
  Consensus,
  ConsensusStatus,
  MemberChange,
  Outcome,
} from '../../base/ports.ts';

/** Where the member keeps its snapshots, and what their archives name as their cluster. */
export interface SnapshotPlace {
  readonly clusterId: string;
  readonly snapshots: Pick<SnapshotStore, 'pin'>;
}

/** The `Consensus` port over a member of raft-ts. */
export class RaftConsensus implements Consensus {
  readonly #raft: RaftNode<Outcome>;
  readonly #place: SnapshotPlace;

  constructor(raft: RaftNode<Outcome>, place: SnapshotPlace) {
    this.#raft = raft;
    this.#place = place;
  }

  async propose(command: Uint8Array): Promise<Outcome> {
    return (await this.#raft.propose(command)).result;
  }

  get isGuest(): boolean {
    return this.#raft.isGuest;
  }

  async submit(command: Uint8Array): Promise<void> {
    await this.#raft.submit(command);
  }

  sendDirect(to: string, data: Uint8Array): boolean {
    return this.#raft.sendDirect(to, data);
  }

  onDirect(listener: (data: Uint8Array) => void): void {
    this.#raft.on('direct', (_, data) => listener(data));
  }

  slowDown(factor: number): void {
    this.#raft.slowDown(factor);
  }

  readIndex(): Promise<number> {
    return this.#raft.readIndex();
  }

  transferLeadership(target: string): Promise<void> {
    return this.#raft.transferLeadership(target);
  }

  quorumAgeMs(): number {
    return this.#raft.quorumAgeMs;
  }

  async changeMembers(change: MemberChange): Promise<void> {
    if (change.kind === 'add') await this.#raft.addLearner(change.id, change.address);
    else if (change.kind === 'promote') await this.#raft.promote(change.id);
    else if (change.force) await this.#raft.declareGone(change.id);
    else await this.#raft.removeMember(change.id);
  }

  async takeSnapshot(): Promise<BackupInfo> {
    return toInfo(await this.#raft.snapshot());
  }

  openBackup(): Backup | null {
    const { clusterId, snapshots } = this.#place;
    const reader = snapshots.pin();
    if (reader === null) return null;
    return {
      info: toInfo(reader.meta),
      content: packArchive(clusterId, reader),
      close: () => reader.close(),
    };
  }

  status(): ConsensusStatus {
    const { role, leader, term, commitIndex, appliedIndex, quorum, config, members } =
      this.#raft.status();
    const isLearner = config.learners.includes(this.#raft.id);
    // A follower may receive heartbeats while its own connection to the leader is blocked. It then gets no entries.
    const isMute = members.some(({ id, connected }) => id === leader && !connected);
    return {
      role: isLearner ? 'learner' : role === 'pre-candidate' ? 'candidate' : role,
      leader,
      term,
      commitIndex,
      appliedIndex,
      quorum: quorum && !isMute,
      members: members.map(({ id, role: say, matchIndex, reachable, connected }) => ({
        id,
        address: config.addresses[id] ?? '',
        role: id === leader ? 'leader' : say === 'learner' ? 'learner' : 'follower',
        matchIndex,
        reachable: reachable || id === this.#raft.id,
        connected,
      })),
    };
  }

  onChange(listener: () => void): void {
    this.#raft.on('leader', listener);
    this.#raft.on('role', listener);
    this.#raft.on('config', listener);
    this.#raft.on('contact', listener);
  }
}

function toInfo(meta: SnapshotMeta): BackupInfo {
  const { lastIndex: index, lastTerm: term, digest, config } = meta;
  const members = [...new Set([...config.voters, ...config.learners])];
  return { index, term, bytes: archiveBytes(meta), digest, members };
}
