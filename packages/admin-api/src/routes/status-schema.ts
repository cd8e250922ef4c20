import type { MemberStatus, NodeStatus } from '@raftwall/replicator';
import { Type } from '@sinclair/typebox';
import { CoverageField, forecastFields } from './coverage-schema.ts';
import { PathsField } from './paths-schema.ts';
import { schemaOf } from './schema-check.ts';

const RoleSchema = Type.Union(
  ['leader', 'follower', 'candidate', 'learner'].map((role) => Type.Literal(role as Role)),
);
type Role = NodeStatus['role'];

const Nullable = <T extends ReturnType<typeof Type.String | typeof Type.Number>>(type: T) =>
  Type.Union([type, Type.Null()]);

const VrrpStateSchema = Type.Union([
  Type.Literal('MASTER'),
  Type.Literal('BACKUP'),
  Type.Literal('FAULT'),
  Type.Literal('STOP'),
  Type.Literal('UNKNOWN'),
]);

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
  mode: Type.Union([Type.Literal('follow'), Type.Literal('lead'), Type.Literal('strict')]),
  state: VrrpStateSchema,
  splitVip: Type.Boolean({
    description: 'Split brain: this node is MASTER, and another is active.',
  }),
  trackFileValue: Type.Number(),
  priority: Type.Optional(VrrpPrioritySchema),
});

const RestoreSchema = Type.Object(
  {
    outcome: Type.Union([
      Type.Literal('running'),
      Type.Literal('restored'),
      Type.Literal('not-needed'),
      Type.Literal('off'),
      Type.Literal('too-old'),
      Type.Literal('clock'),
      Type.Literal('no-record'),
      Type.Literal('failed'),
    ]),
    flows: Type.Number(),
    outageSeconds: Type.Union([Type.Number(), Type.Null()], {
      description: 'Since this node was last in sync.',
    }),
    description: Type.String(),
  },
  { description: 'Whether this firewall wrote its stored flows to the kernel when it booted.' },
);

const SteeringSchema = Type.Object({
  buckets: Type.Number(),
  revision: Type.Number({ description: 'Of the committed map.' }),
  home: Type.Optional(
    Type.Union([Type.String(), Type.Null()], {
      description: 'The firewall that gets the traffic between inside hosts.',
    }),
  ),
  tiedBuckets: Type.Optional(
    Type.Number({
      description: 'The buckets that the home firewall owns because of NAT or routing.',
    }),
  ),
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
  announces: Type.Union(
    (['active', 'ready', 'was-ready', 'last-resort', 'withdrawn'] as const).map((it) =>
      Type.Literal(it),
    ),
    { description: 'The best signal that the routing daemon gets.' },
  ),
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
  vrrp: Type.Union([VrrpSchema, Type.Null()]),
  capture: CaptureSchema,
});

const GroupSchema = Type.Object({
  name: Type.String(),
  active: Nullable(Type.String()),
  epoch: Type.Number(),
  released: Type.Boolean(),
  nextSequence: Type.Number(),
  local: Type.Union([LocalGroupSchema, Type.Null()], {
    description: "This node's state in the group; null on a witness.",
  }),
});

const ProofField = Type.Optional(
  Type.Union(
    [
      Type.Object({
        state: Type.Union([Type.Literal('fresh'), Type.Literal('pending'), Type.Literal('failed')]),
        ageMs: Nullable(Type.Number({ description: 'Of the last check that passed.' })),
        delayMs: Nullable(
          Type.Number({
            description: 'From the event of the newest flow until this member had confirmed it.',
          }),
        ),
        reason: Type.Optional(Type.String({ description: 'The failure as a fixed name.' })),
        failure: Nullable(Type.String({ description: 'Why there is no proof now.' })),
      }),
      Type.Null(),
    ],
    {
      description:
        'Whether its kernel has the flows of the other firewalls; null if that does not apply or it is unreachable.',
    },
  ),
);

export const TrafficField = Type.Optional(
  Type.Union(
    [
      Type.Object({
        forwards: Type.Boolean({ description: 'It has forwarded a packet in the last 30 s.' }),
        packetsPerSecond: Type.Number({ description: 'Forwarded packets, over the last 2 s.' }),
        tcpFlows: Type.Number({
          description:
            'Replicated TCP connections of which it forwarded a packet in the 30 s before its last resync.',
        }),
      }),
      Type.Null(),
    ],
    { description: 'What passes this firewall; null if that is not known.' },
  ),
);

export const MemberSchema = schemaOf<MemberStatus>()(
  Type.Object(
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
      addresses: Type.Optional(
        Type.Array(Type.String(), {
          description: 'Of its interfaces, without the configured virtual IPs.',
        }),
      ),
      featureLevel: Type.Number({
        description: 'The highest feature level that it supports; 0 if it has not reported one.',
      }),
      state: Type.Optional(
        Type.Union(
          [
            Type.Literal('active'),
            Type.Literal('standby'),
            Type.Literal('not-ready'),
            Type.Literal('witness'),
            Type.Literal('unknown'),
          ],
          { description: 'unknown: it is unreachable.' },
        ),
      ),
      vrrp: Type.Optional(
        Type.Record(Type.String(), VrrpStateSchema, {
          description: 'Its VRRP state by traffic group; empty if that is not known.',
        }),
      ),
      vrrpPriorities: Type.Optional(
        Type.Record(Type.String(), VrrpPrioritySchema, {
          description: 'By traffic group, where it is known.',
        }),
      ),
      lag: Type.Optional(
        Nullable(Type.Number({ description: 'Committed entries that its kernel lacks.' })),
      ),
      version: Type.Optional(
        Type.Union([Type.String(), Type.Null()], {
          description:
            'The release that it runs; null if it is unreachable or has not reported yet.',
        }),
      ),
      lastContactMs: Type.Optional(
        Nullable(Type.Number({ description: 'Milliseconds since it last answered this node.' })),
      ),
      connectionError: Type.Optional(
        Nullable(Type.String({ description: 'Why this node cannot exchange messages with it.' })),
      ),
      links: Type.Optional(
        Type.Array(
          Type.Object({
            address: Type.String(),
            state: Type.Union([
              Type.Literal('in-use'),
              Type.Literal('spare'),
              Type.Literal('down'),
            ]),
          }),
          {
            description:
              'From this node to the member, in the order of preference; absent if there is only one.',
          },
        ),
      ),
      traffic: TrafficField,
      proof: ProofField,
      paths: PathsField,
    },
    { $id: 'Member' },
  ),
);

const KernelSchema = Type.Object({
  tableDifference: Type.Union(
    [Type.Object({ node: Type.String(), index: Type.Number() }), Type.Null()],
    { description: 'The member whose table differed from this one at the last check.' },
  ),
  entriesInKernel: Nullable(Type.Number()),
  entriesMax: Nullable(Type.Number({ description: "Capacity of the kernel's conntrack table." })),
  queued: Type.Number({ description: 'Commands that wait for the kernel.' }),
  failuresByErrno: Type.Record(Type.String(), Type.Number()),
  overruns: Type.Number({ description: 'Netlink overruns.' }),
  reconciling: Type.Boolean(),
  reconcileProgress: Type.Union([
    Type.Object({
      reason: Type.String(),
      entries: Type.Number({ description: 'Entries of the kernel compared so far.' }),
      entriesExpected: Type.Number(),
      rows: Type.Number({ description: 'Rows of the table compared so far.' }),
      rowsExpected: Type.Number(),
    }),
    Type.Null(),
  ]),
  lastReconcile: Type.Union([
    Type.Object({
      reason: Type.String(),
      created: Type.Number(),
      updated: Type.Number(),
      deleted: Type.Number(),
      durationMs: Type.Number(),
    }),
    Type.Null(),
  ]),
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
    phase: Type.Union([Type.Literal('kernels'), Type.Literal('tables')]),
    answered: Type.Number(),
    asked: Type.Number(),
  },
  { description: 'Progress of the verification that runs on this node.' },
);

const HealthProblemSchema = Type.Object({
  code: Type.String({ description: 'Stable; the troubleshooting page lists all codes.' }),
  severity: Type.Union([Type.Literal('warning'), Type.Literal('error')]),
  member: Nullable(Type.String({ description: 'null for a problem of the whole cluster.' })),
  reason: Type.Optional(
    Type.String({ description: 'A fixed name, where the code has several reasons.' }),
  ),
  peers: Type.Optional(
    Type.Array(Type.String(), { description: 'The other members that it concerns.' }),
  ),
  sides: Type.Optional(
    Type.Array(Type.Array(Type.String()), {
      description: 'Of a difference: the members that were compared, in groups that agree.',
    }),
  ),
  inProgress: Type.Optional(
    Type.Boolean({
      description: 'A change in `health.planned` explains it, so it is only a warning.',
    }),
  ),
  message: Type.String(),
  cause: Type.String(),
  remedy: Type.String(),
  consequenceOf: Type.Optional(
    Type.Number({
      description:
        'The position in `health.problems`, from 0, of the problem that explains this one.',
    }),
  ),
});

const PlannedChangeSchema = Type.Object({
  kind: Type.String({
    description: 'start, stop, reload, join, leave, transfer, drain or trial-step.',
  }),
  member: Nullable(Type.String()),
  message: Type.String(),
  remainingMs: Nullable(Type.Number({ description: 'Until its deadline; null for a drain.' })),
});

const HealthSchema = Type.Object(
  {
    severity: Type.Union([Type.Literal('ok'), Type.Literal('warning'), Type.Literal('error')], {
      description: 'Of the worst problem.',
    }),
    summary: Type.String({
      description:
        'Who carries the traffic, who can take over, and whether sessions would survive a failure now.',
    }),
    sessionsSafe: Type.Optional(
      Type.Boolean({
        description:
          'Every standby that can take over has a fresh proof, and no problem puts sessions at risk.',
      }),
    ),
    ...forecastFields,
    carriers: Type.Array(Type.String(), {
      description: 'Members that are known to carry traffic.',
    }),
    standbys: Type.Array(Type.String(), { description: 'Members that can take over.' }),
    problems: Type.Array(HealthProblemSchema, { description: 'Errors first.' }),
    planned: Type.Optional(
      Type.Array(PlannedChangeSchema, {
        description: 'Planned work that explains problems. Absent if there is none.',
      }),
    ),
    advice: Type.Optional(
      Type.Array(HealthProblemSchema, {
        description:
          'Settings to review. They do not change the severity. Absent if there are none.',
      }),
    ),
  },
  { description: 'The state of the cluster, as far as this node can know it.' },
);

export const StatusSchema = schemaOf<NodeStatus>()(
  Type.Object(
    {
      cluster: Type.String(),
      node: Type.String(),
      version: Type.String(),
      health: Type.Optional(HealthSchema),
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
      epoch: Type.Number(),
      witness: Type.Boolean({
        description: 'This node votes and keeps the log, and carries no traffic.',
      }),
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
      vrrp: Type.Union([VrrpSchema, Type.Null()]),
      capture: CaptureSchema,
      sync: Type.Optional(Type.Union([SyncSchema, Type.Null()])),
      routing: Type.Optional(Type.Union([RoutingSchema, Type.Null()])),
      steering: Type.Optional(Type.Union([SteeringSchema, Type.Null()])),
      trial: Type.Optional(
        Type.Boolean({ description: 'This node is in a trial: `kernel.apply` is false.' }),
      ),
      restore: Type.Optional(Type.Union([RestoreSchema, Type.Null()])),
      settings: Type.Optional(
        Type.Object({
          revision: Type.Number({ description: 'Of the cluster settings that this node runs.' }),
          sections: Type.Array(Type.String(), {
            description: 'Those that come from the log, and not from the file.',
          }),
        }),
      ),
      sets: Type.Optional(
        Type.Array(
          Type.Object({
            name: Type.String(),
            elements: Type.Number(),
            pollMs: Type.Union([Type.Number(), Type.Null()], {
              description: 'Null if events show all changes.',
            }),
            error: Type.Union([Type.String(), Type.Null()]),
          }),
        ),
      ),
      groups: Type.Array(GroupSchema),
      members: Type.Array(MemberSchema),
      routed: Type.Optional(
        Type.Boolean({
          description: 'A standby forwards packets, or replication.asymmetric is set.',
        }),
      ),
      verifying: Type.Union([VerifyingSchema, Type.Null()]),
      kernel: KernelSchema,
    },
    { $id: 'Status', description: 'The state of one node and its view of the cluster.' },
  ),
);
