import { Type } from '@sinclair/typebox';
import { vrrpModes } from '../base/options.ts';
import { CoverageField } from './coverage-schema.ts';
import { HealthSchema } from './health-schema.ts';
import { PathsSchema } from './paths-schema.ts';
import { Nullable, OneOf } from './schema-parts.ts';

const RoleSchema = OneOf(['leader', 'follower', 'candidate', 'learner']);

const VrrpStateSchema = OneOf(['MASTER', 'BACKUP', 'FAULT', 'STOP', 'UNKNOWN']);

const VrrpPrioritySchema = Type.Object({
  ready: Type.Number({
    description: 'The VRRP priority while the node is ready and all checks pass.',
  }),
  current: Type.Number({
    description:
      "The same with the present results of the operator's checks; 0 while keepalived is stopped or in FAULT.",
  }),
  weight: Type.Number({ description: 'The weight of the track file.' }),
});

const VrrpSchema = Type.Object({
  mode: OneOf(vrrpModes),
  state: VrrpStateSchema,
  splitVip: Type.Boolean({
    description: 'Split brain: this node is MASTER, and another is active.',
  }),
  trackFileValue: Type.Number(),
  // Absent in `strict`, and if keepalived.conf could not be read.
  priority: Type.Optional(VrrpPrioritySchema),
});

const RestoreSchema = Type.Object(
  {
    outcome: OneOf([
      'running',
      'restored',
      'not-needed',
      'off',
      'too-old',
      'clock',
      'no-record',
      'failed',
    ]),
    flows: Type.Number(),
    outageSeconds: Nullable(Type.Number(), {
      description: 'Since this node was last in sync.',
    }),
    description: Type.String(),
  },
  { description: 'Whether this firewall wrote its stored flows to the kernel when it booted.' },
);

/** The owners as this firewall's kernel uses them. After a failure they are ahead of the log. */
const SteeringSchema = Type.Object({
  buckets: Type.Number(),
  revision: Type.Number({ description: 'Of the committed map.' }),
  home: Nullable(Type.String(), {
    description: 'The firewall that gets the traffic between inside hosts.',
  }),
  tiedBuckets: Type.Number({
    description: 'The buckets that the home firewall owns because of NAT or routing.',
  }),
  owners: Type.Array(
    Type.Object({
      id: Type.String(),
      buckets: Type.Number(),
      share: Type.Number({ description: 'From 0 to 1.' }),
    }),
    { description: "All firewalls that steer, with their buckets in this firewall's kernel." },
  ),
});

const RoutingSchema = Type.Object({
  announces: OneOf(['active', 'ready', 'was-ready', 'last-resort', 'withdrawn'], {
    description: 'The best signal that the routing daemon gets.',
  }),
  missingRouters: Type.Array(Type.String(), {
    description: 'Those of routing.routers to which the kernel has no host route.',
  }),
  error: Nullable(Type.String({ description: 'Why the signals cannot be set.' })),
});

const CaptureSchema = Type.Object({
  lastProposed: Type.Number({ description: 'Newest batch proposed in the current epoch.' }),
  lastApplied: Type.Number({ description: 'Newest own batch applied.' }),
  oldestUncommittedMs: Type.Number({ description: 'Age of the oldest uncommitted operation.' }),
});

const LocalGroupSchema = Type.Object({
  ready: Type.Boolean({ description: 'This node is ready to take the group over.' }),
  notReadyReason: Nullable(Type.String()),
  kernelIndex: Type.Number({
    description: "Log index up to which the kernel has the group's flows.",
  }),
  vrrp: Nullable(VrrpSchema),
  capture: CaptureSchema,
});

const GroupSchema = Type.Object({
  name: Type.String(),
  active: Nullable(Type.String()),
  epoch: Type.Number(),
  released: Type.Boolean(),
  nextSequence: Type.Number(),
  local: Nullable(LocalGroupSchema, {
    description: "This node's state in the group; null on a witness.",
  }),
});

/** `pending`: the first check is under way. */
const ProofField = Nullable(
  Type.Object({
    state: OneOf(['fresh', 'pending', 'failed']),
    ageMs: Nullable(Type.Number({ description: 'Of the last check that passed.' })),
    delayMs: Nullable(
      Type.Number({
        description: 'From the event of the newest flow until this member had confirmed it.',
      }),
    ),
    reason: Type.Optional(Type.String({ description: 'The failure as a fixed name.' })),
    failure: Nullable(Type.String({ description: 'Why there is no proof now.' })),
  }),
  {
    description:
      'Whether its kernel has the flows of the other firewalls; null if that does not apply or it is unreachable.',
  },
);

export const TrafficField = Nullable(
  Type.Object({
    forwards: Type.Boolean({ description: 'It has forwarded a packet in the last 30 s.' }),
    packetsPerSecond: Type.Number({ description: 'Forwarded packets, over the last 2 s.' }),
    tcpFlows: Type.Number({
      description:
        'Replicated TCP connections of which it forwarded a packet in the 30 s before its last resync.',
    }),
  }),
  { description: 'What passes this firewall; null if that is not known.' },
);

export const MemberSchema = Type.Object(
  {
    id: Type.String(),
    address: Type.String(),
    role: RoleSchema,
    matchIndex: Nullable(
      Type.Number({
        description:
          'Last index of its log. The leader knows it of every member that has answered; other nodes only of learners.',
      }),
    ),
    behind: Nullable(
      Type.Number({
        description: 'Committed entries that its log lacks; null if matchIndex is.',
      }),
    ),
    reachable: Type.Boolean({
      description:
        'On the leader: it answered within an election timeout. On other nodes: it is connected.',
    }),
    level: Type.Boolean({
      description: 'Its kernel has been in sync with the table; false while it is unreachable.',
    }),
    ready: Type.Boolean({
      description: 'Its kernel is ready for the VIPs; false while it is unreachable.',
    }),
    witness: Type.Boolean({ description: 'It votes, and carries no traffic.' }),
    trial: Type.Optional(
      Type.Boolean({ description: 'It is reachable and in a trial: `kernel.apply` is false.' }),
    ),
    addresses: Type.Array(Type.String(), {
      description: 'Of its interfaces, without the configured virtual IPs.',
    }),
    featureLevel: Type.Number({
      description: 'The highest feature level that it supports; 0 if it has not reported one.',
    }),
    state: OneOf(['active', 'standby', 'not-ready', 'witness', 'unknown'], {
      description: 'unknown: it is unreachable.',
    }),
    vrrp: Type.Record(Type.String(), VrrpStateSchema, {
      description: 'Its VRRP state by traffic group; empty if that is not known.',
    }),
    vrrpPriorities: Type.Record(Type.String(), VrrpPrioritySchema, {
      description: 'By traffic group, where it is known.',
    }),
    lag: Nullable(Type.Number({ description: 'Committed entries that its kernel lacks.' })),
    version: Nullable(Type.String(), {
      description: 'The release that it runs; null if it is unreachable or has not reported yet.',
    }),
    lastContactMs: Nullable(
      Type.Number({ description: 'Milliseconds since it last answered this node.' }),
    ),
    connectionError: Nullable(
      Type.String({ description: 'Why this node cannot exchange messages with it.' }),
    ),
    links: Type.Optional(
      Type.Array(
        Type.Object({
          address: Type.String(),
          state: OneOf(['in-use', 'spare', 'down']),
        }),
        {
          description:
            'From this node to the member, in the order of preference; absent if there is only one.',
        },
      ),
    ),
    traffic: TrafficField,
    proof: ProofField,
    paths: Type.Optional(PathsSchema),
  },
  { $id: 'Member' },
);

const KernelSchema = Type.Object({
  tableDifference: Nullable(Type.Object({ node: Type.String(), index: Type.Number() }), {
    description: 'The member whose table differed from this one at the last check.',
  }),
  entriesInKernel: Nullable(Type.Number()),
  entriesMax: Nullable(Type.Number({ description: "Capacity of the kernel's conntrack table." })),
  queued: Type.Number({ description: 'Commands that wait for the kernel.' }),
  failuresByErrno: Type.Record(Type.String(), Type.Number()),
  overruns: Type.Number({ description: 'Netlink overruns.' }),
  reconciling: Type.Boolean(),
  reconcileProgress: Nullable(
    Type.Object({
      reason: Type.String(),
      entries: Type.Number({ description: 'Entries of the kernel compared so far.' }),
      entriesExpected: Type.Number(),
      rows: Type.Number({ description: 'Rows of the table compared so far.' }),
      rowsExpected: Type.Number(),
    }),
  ),
  lastReconcile: Nullable(
    Type.Object({
      reason: Type.String(),
      created: Type.Number(),
      updated: Type.Number(),
      deleted: Type.Number(),
      durationMs: Type.Number(),
    }),
  ),
});

const SyncSchema = Type.Object(
  {
    protected: Type.Number({ description: 'Committed before their first reply passed.' }),
    unprotected: Type.Record(Type.String(), Type.Number(), {
      description: 'The others, by reason.',
    }),
  },
  { description: 'Flows in mode sync that this firewall has forwarded since the daemon started.' },
);

const VerifyingSchema = Type.Object(
  {
    phase: OneOf(['kernels', 'tables']),
    answered: Type.Number(),
    asked: Type.Number(),
  },
  { description: 'Progress of the verification that runs on this node.' },
);

export const StatusSchema = Type.Object(
  {
    cluster: Type.String(),
    node: Type.String(),
    version: Type.String(),
    health: HealthSchema,
    role: RoleSchema,
    leader: Nullable(Type.String()),
    term: Type.Number(),
    commitIndex: Type.Number(),
    appliedIndex: Type.Number(),
    kernelIndex: Type.Number({ description: 'Log index up to which the kernel is in sync.' }),
    flows: Type.Number({ description: 'Flows in the replicated table.' }),
    expectations: Type.Number({ description: 'Expectations of these flows.' }),
    flowsMax: Type.Number({
      description: 'Limit of the replicated table, the same on all members.',
    }),
    active: Nullable(Type.String({ description: 'Active node of the first traffic group.' })),
    // Of the first traffic group, as are `vrrp` and `capture`.
    epoch: Type.Number(),
    witness: Type.Boolean({
      description: 'This node votes and keeps the log, and carries no traffic.',
    }),
    // For every traffic group.
    ready: Type.Boolean(),
    notReadyReason: Nullable(Type.String()),
    joinFailure: Type.Optional(
      Type.String({
        description: 'The error that keeps a firewall that has joined from becoming ready.',
      }),
    ),
    quorum: Type.Boolean(),
    featureLevel: Type.Number({ description: 'The feature level that all members support.' }),
    coverage: CoverageField,
    vrrp: Nullable(VrrpSchema),
    capture: CaptureSchema,
    // null if no flow's mode is `sync`.
    sync: Nullable(SyncSchema),
    // null without the section `routing`.
    routing: Nullable(RoutingSchema),
    // null without the section `steering`, and on a witness.
    steering: Nullable(SteeringSchema),
    trial: Type.Optional(
      Type.Boolean({ description: 'This node is in a trial: `kernel.apply` is false.' }),
    ),
    // null if the daemon has started beside a kernel that had been in sync.
    restore: Nullable(RestoreSchema),
    lastMove: Type.Optional(
      Type.Object(
        {
          atMs: Type.Number({ description: 'When it ended, in ms since 1970.' }),
          move: Type.String({ description: 'Such as `transfer`, `drain` or `failback`.' }),
          origin: Type.String({ description: 'The firewall that had the traffic before.' }),
          target: Type.String(),
          result: OneOf(['passed', 'failed', 'untested']),
          message: Type.String({ description: 'The reason for the result.' }),
        },
        { description: 'The last planned move since this raftwalld has started.' },
      ),
    ),
    settings: Type.Optional(
      Type.Object({
        revision: Type.Number({ description: 'Of the cluster settings that this node runs.' }),
        sections: Type.Array(Type.String(), {
          description: 'Those that come from the log, and not from the file.',
        }),
      }),
    ),
    unconfirmedRules: Type.Optional(
      Nullable(
        Type.Object({
          by: Type.String(),
          message: Nullable(Type.String()),
          secondsLeft: Type.Number(),
        }),
        { description: 'A change of the rules that the firewalls undo unless it is confirmed.' },
      ),
    ),
    sets: Type.Optional(
      Type.Array(
        Type.Object({
          name: Type.String(),
          elements: Type.Number(),
          pollMs: Nullable(Type.Number(), {
            description: 'Null if events show all changes.',
          }),
          error: Nullable(Type.String()),
        }),
      ),
    ),
    groups: Type.Array(GroupSchema),
    members: Type.Array(MemberSchema),
    routed: Type.Boolean({
      description: 'A standby forwards packets, or replication.asymmetric is set.',
    }),
    verifying: Nullable(VerifyingSchema),
    kernel: KernelSchema,
  },
  { $id: 'Status', description: 'The state of one node and its view of the cluster.' },
);
