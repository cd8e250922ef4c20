import type {
  Backup,
  BackupInfo,
  Consensus,
  ConsensusStatus,
  MemberChange,
  Outcome,
} from '../../base/ports.ts';

const unjoined: ConsensusStatus = {
  role: 'follower',
  leader: null,
  term: 0,
  commitIndex: 0,
  appliedIndex: 0,
  quorum: false,
  members: [],
};

/** A node exists before its Raft member, which replays the log into it. Until `attach`, this reports a member without a quorum. */
export class LateConsensus implements Consensus {
  #real: Consensus | null = null;

  attach(real: Consensus): void {
    this.#real = real;
  }

  get isGuest(): boolean {
    return this.#real?.isGuest ?? false;
  }

  readonly status = (): ConsensusStatus => this.#real?.status() ?? unjoined;
  readonly quorumAgeMs = (): number => this.#real?.quorumAgeMs() ?? Number.POSITIVE_INFINITY;
  readonly propose = (command: Uint8Array): Promise<Outcome> => this.#joined.propose(command);
  readonly submit = (command: Uint8Array): Promise<void> => this.#joined.submit(command);
  readonly sendDirect = (to: string, data: Uint8Array): boolean =>
    this.#joined.sendDirect(to, data);
  readonly onDirect = (it: (data: Uint8Array) => void): void => this.#joined.onDirect(it);
  readonly slowDown = (factor: number): void => this.#real?.slowDown(factor);
  readonly readIndex = (): Promise<number> => this.#joined.readIndex();
  readonly transferLeadership = (to: string): Promise<void> => this.#joined.transferLeadership(to);
  readonly changeMembers = (it: MemberChange): Promise<void> => this.#joined.changeMembers(it);
  readonly takeSnapshot = (): Promise<BackupInfo> => this.#joined.takeSnapshot();
  readonly openBackup = (): Backup | null => this.#joined.openBackup();
  readonly onChange = (listener: () => void): void => this.#joined.onChange(listener);

  get #joined(): Consensus {
    if (this.#real === null) throw new Error('the node has not started');
    return this.#real;
  }
}
