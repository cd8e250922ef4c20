import { join } from 'node:path';
import { Checkpoint, FlowTable } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import {
  type Activity,
  Admin,
  activityDefaults,
  applierDefaults,
  applyBytesMax,
  Checkpointer,
  type CheckpointerOptions,
  ClusterState,
  type Consensus,
  captureDefaults,
  checkpointerDefaults,
  checksDefaults,
  hooksDefaults,
  type Outcome,
  ReplicatedStateMachine,
  Replicator,
  ReplicatorCounters,
  type ReplicatorOptions,
  readinessDefaults,
  reconcilerDefaults,
  roomDefaults,
  type VrrpState,
} from '@raftwall/replicator';
import { FileSnapshotStore, RaftNode, SegmentLogStore, SystemClock, TcpTransport } from 'raft-ts';
import { LatencyHistogram } from '../load/latency.ts';
import type { PipelineSetting } from './messages.ts';
import { SyntheticKernel } from './synthetic-kernel.ts';

const clusterId = 'bench';
const groups = [{ name: 'default', select: null, virtualAddresses: [] }];
const silent = { info: () => undefined, warn: () => undefined, error: () => undefined };
/** Longer than any run: dumps of the kernel are bounded to a part of the time, and would only blur what is measured. */
const neverMs = 2 ** 31 - 1;
/** As many as the made-up kernel knows. */
const flowsMax = 2 ** 24;

const noCheckpoints: CheckpointerOptions = {
  ...{ lookIntervalMs: neverMs, intervalMsMax: neverMs },
  logBytesMax: Number.POSITIVE_INFINITY,
};
/** More often than the daemon's: loads of a few seconds are to meet them. */
const frequentCheckpoints: CheckpointerOptions = { ...checkpointerDefaults, intervalMsMax: 10_000 };

/** All of a node but its kernel, its API and its VRRP. */
export interface PipelineMember {
  readonly kernel: SyntheticKernel;
  readonly raft: RaftNode<Outcome>;
  readonly replicator: Replicator;
  readonly table: FlowTable;
  /** From proposal to applied, of each batch since it was cleared. */
  readonly commits: LatencyHistogram;
  readonly close: () => Promise<void>;
}

/** The leader is the active node, as without VRRP. */
class LeaderActivity implements Activity {
  readonly #raft: RaftNode<Outcome>;

  constructor(raft: RaftNode<Outcome>) {
    this.#raft = raft;
  }

  get state(): VrrpState {
    return this.mastering ? 'MASTER' : 'BACKUP';
  }

  get mastering(): boolean {
    return this.#raft.status().role === 'leader';
  }

  onChange(listener: () => void): void {
    this.#raft.on('role', listener);
  }
}

function optionsOf(id: string): ReplicatorOptions {
  return {
    cluster: clusterId,
    node: id,
    version: 'bench',
    groups,
    kernelIncarnation: `kernel of ${id}`,
    vrrpMode: null,
    domain: {
      protocols: [Protocol.tcp, Protocol.udp],
      ignorePrefixes: ['127.0.0.0/8', '224.0.0.0/4'],
      onlyPrefixes: [],
      zones: [],
      virtualAddresses: [],
      peerAddresses: ['127.0.0.1'],
    },
    capture: captureDefaults,
    applier: applierDefaults,
    room: roomDefaults,
    hooks: hooksDefaults,
    reconciler: { ...reconcilerDefaults, intervalMs: neverMs, activeIntervalMs: neverMs },
    checks: checksDefaults,
    activity: activityDefaults,
    readiness: readinessDefaults,
  };
}

/** Puts a node together as the daemon does. */
export async function openMember(
  { id, directory, members, isCheckpointed }: PipelineSetting,
  onFailure: (error: unknown) => void,
): Promise<PipelineMember> {
  const clock = new SystemClock();
  const table = new FlowTable({}, { nowMs: () => clock.nowMs() });
  const state = new ClusterState();
  const counters = new ReplicatorCounters();
  const kernel = new SyntheticKernel();
  const checkpoint = await Checkpoint.open(join(directory, 'table'));
  await checkpoint.load(table);
  const rounds = isCheckpointed ? frequentCheckpoints : noCheckpoints;
  const checkpointer = new Checkpointer(rounds, 0, {
    ...{ store: checkpoint, clock, logger: silent, onFailure },
  });
  // The raft member exists only after the state machine that tells the replicator.
  let activity: Activity | null = null;
  const shared = { state, table, counters };
  const replicator = new Replicator(optionsOf(id), 0, {
    ...shared,
    kernel,
    clock,
    logger: silent,
    addresses: { current: () => ['198.51.100.1'], onChange: () => undefined },
    portsOf: () => ({
      activity: {
        get state() {
          return activity?.state ?? 'BACKUP';
        },
        get mastering() {
          return activity?.mastering ?? false;
        },
        onChange: (listener) => activity?.onChange(listener),
      },
      readinessSink: { value: 0, set: () => undefined, renew: () => undefined },
    }),
    errnoName: String,
    programOf: () => null,
    hostFacts: async () => ({ wallClockMs: Date.now(), facts: {} }),
  });
  const stateMachine = new ReplicatedStateMachine(
    { index: 0, term: 0 },
    {
      ...shared,
      checkpoint: checkpointer,
      listener: replicator,
    },
  );
  const store = new SegmentLogStore({ directory: join(directory, 'log'), clusterId });
  const transport = new TcpTransport(
    { clusterId, id, listen: members[id]!, insecure: true },
    { incarnation: () => store.incarnation },
  );
  const snapshots = new FileSnapshotStore({ directory: join(directory, 'snapshots'), clusterId });
  const parts = { store, snapshots, transport, stateMachine };
  const raft = await RaftNode.open<Outcome>({ id, members, limits: { applyBytesMax } }, parts);
  activity = new LeaderActivity(raft);
  raft.on('applied', (index) => replicator.onApplied(index));
  raft.on('storageFailed', onFailure);
  raft.on('failed', onFailure);
  const commits = new LatencyHistogram();
  await replicator.start(consensusOf(raft, commits));
  checkpointer.start({
    position: () => stateMachine.position(),
    appliedBytes: () => stateMachine.appliedBytes,
    compact: (index) => raft.compact(index),
  });
  const close = async (): Promise<void> => {
    replicator.stop();
    await raft.close();
    await checkpointer.stop();
    await checkpoint.close();
  };
  return { kernel, raft, replicator, table, commits, close };
}

/** Has all members take any number of flows: a new cluster takes 1,048,576. Asked of the leader. */
export function raiseFlowLimit({ replicator }: PipelineMember): Promise<void> {
  return new Admin({ vrrpMode: null, transferTimeoutMs: 0 }, replicator).limitFlows(flowsMax);
}

/** The part of the port that replication itself uses. */
function consensusOf(raft: RaftNode<Outcome>, commits: LatencyHistogram): Consensus {
  return {
    propose: async (command) => {
      const startMs = performance.now();
      const { result } = await raft.propose(command);
      commits.add(performance.now() - startMs);
      return result;
    },
    isGuest: false,
    submit: () => Promise.reject(new Error('no storage fails here')),
    readIndex: () => raft.readIndex(),
    transferLeadership: (target) => raft.transferLeadership(target),
    quorumAgeMs: () => raft.quorumAgeMs,
    changeMembers: () => Promise.reject(new Error('members do not change here')),
    takeSnapshot: () => Promise.reject(new Error('there are no snapshots here')),
    openBackup: () => null,
    status: () => {
      const { role, leader, term, commitIndex, appliedIndex, quorum, members } = raft.status();
      return {
        role: role === 'pre-candidate' ? 'candidate' : role,
        ...{ leader, term, commitIndex, appliedIndex, quorum },
        members: members.map(({ id, matchIndex, reachable, connected }) => ({
          id,
          address: '',
          role: id === leader ? 'leader' : 'follower',
          matchIndex,
          reachable: reachable || id === raft.id,
          connected,
        })),
      };
    },
    onChange: (listener) => {
      raft.on('leader', listener);
      raft.on('role', listener);
      raft.on('config', listener);
    },
  };
}
