import type { MemberStatus, NodeStatus } from '@raftwall/replicator';
import { Type } from '@sinclair/typebox';
import { CoverageField } from './coverage-schema.ts';
import { schemaOf } from './schema-check.ts';

const RoleSchema = Type.Union(
  ['leader', 'follower', 'candidate', 'learner'].map((role) => Type.Literal(role as Role)),
);
type Role = NodeStatus['role'];

const Nullable = <T extends ReturnType<typeof Type.String | typeof Type.Number>>(type: T) =>
  Type.Union([type, Type.Null()]);

const VrrpSchema = Type.Object({
  mode: Type.Union([Type.Literal('follow'), Type.Literal('lead'), Type.Literal('strict')]),
  state: Type.Union([
    Type.Literal('MASTER'),
    Type.Literal('BACKUP'),
    Type.Literal('FAULT'),
    Type.Literal('STOP'),
    Type.Literal('UNKNOWN'),
  ]),
  splitVip: Type.Boolean({ description: 'Another MASTER holds the epoch (rule A3).' }),
  trackFileValue: Type.Number(),
});

const CaptureSchema = Type.Object({
  lastProposed: Type.Number({ description: 'Newest batch proposed in the current epoch.' }),
  lastApplied: Type.Number({ description: 'Newest own batch applied.' }),
  oldestUncommittedMs: Type.Number({ description: 'Age of the oldest uncommitted operation.' }),
});

const LocalGroupSchema = Type.Object({
  ready: Type.Boolean({ description: 'This node may take the group over.' }),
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
    description: "This node's part in it; null on a witness.",
  }),
});

export const MemberSchema = schemaOf<MemberStatus>()(
  Type.Object(
    {
      id: Type.String(),
      address: Type.String(),
      role: RoleSchema,
      matchIndex: Nullable(
        Type.Number({
          description:
            'End of the log that it has: known on the leader once it has answered, elsewhere only of members without a vote.',
        }),
      ),
      behind: Nullable(
        Type.Number({ description: 'Committed entries that it lacks, known as matchIndex is.' }),
      ),
      reachable: Type.Boolean({
        description:
          'The leader heard of it within an election timeout; on other nodes, and before its first answer: it is connected.',
      }),
      level: Type.Boolean({ description: 'The member committed that its kernel is level.' }),
      ready: Type.Boolean({
        description: 'It said last that it may take the virtual address over.',
      }),
      witness: Type.Boolean({ description: 'The member has no kernel (rule V10).' }),
      addresses: Type.Optional(
        Type.Array(Type.String(), {
          description: 'Of its interfaces, without the configured virtual IPs.',
        }),
      ),
      featureLevel: Type.Number({
        description: 'What it said that it understands in the log; 0 for older programs.',
      }),
    },
    { $id: 'Member' },
  ),
);

const KernelSchema = Type.Object({
  tableDifference: Type.Union(
    [Type.Object({ node: Type.String(), index: Type.Number() }), Type.Null()],
    { description: 'Member whose table this one was last found to differ from (rule T6).' },
  ),
  entriesInKernel: Nullable(Type.Number()),
  entriesMax: Nullable(
    Type.Number({ description: 'Entries that the kernel may hold (rule K15).' }),
  ),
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
  { description: 'How far the verification that this node was asked for has come.' },
);

export const StatusSchema = schemaOf<NodeStatus>()(
  Type.Object(
    {
      cluster: Type.String(),
      node: Type.String(),
      version: Type.String(),
      role: RoleSchema,
      leader: Nullable(Type.String()),
      term: Type.Number(),
      commitIndex: Type.Number(),
      appliedIndex: Type.Number(),
      kernelIndex: Type.Number({ description: 'Log index up to which the kernel is level.' }),
      flows: Type.Number({ description: 'Flows in the replicated table.' }),
      expectations: Type.Number({ description: 'What helpers expect of these flows.' }),
      flowsMax: Type.Number({
        description: 'Flows that capture may let into the table, as the members agreed (rule T3).',
      }),
      active: Nullable(Type.String({ description: 'Active node of the first traffic group.' })),
      epoch: Type.Number(),
      witness: Type.Boolean({
        description: 'Votes and keeps the log, and has no kernel (rule V10).',
      }),
      ready: Type.Boolean(),
      notReadyReason: Nullable(Type.String()),
      quorum: Type.Boolean(),
      featureLevel: Type.Number({ description: 'What all members understand in the log.' }),
      coverage: CoverageField,
      vrrp: Type.Union([VrrpSchema, Type.Null()]),
      capture: CaptureSchema,
      sync: Type.Optional(Type.Union([SyncSchema, Type.Null()])),
      groups: Type.Array(GroupSchema),
      members: Type.Array(MemberSchema),
      verifying: Type.Union([VerifyingSchema, Type.Null()]),
      kernel: KernelSchema,
    },
    { $id: 'Status', description: 'What one node knows of itself and its cluster.' },
  ),
);
