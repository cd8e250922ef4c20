import { Type } from '@sinclair/typebox';
import { ProtectionField } from './coverage-schema.ts';
import { Nullable, OneOf } from './schema-parts.ts';

/** Of the health and of a verification. */
export const forecastFields = {
  replicatedFlowsSafe: Type.Boolean({
    description:
      'The replicated flows would survive a failure now, apart from those that the coverage counts as unproven. In a trial: after `raftwall trial accept`.',
  }),
  trial: Type.Optional(Type.Boolean({ description: 'All reachable firewalls are in a trial.' })),
};

const HealthProblemSchema = Type.Object({
  code: Type.String({ description: 'Stable; the troubleshooting page lists all codes.' }),
  severity: OneOf(['warning', 'error']),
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
    description: 'start, stop, reload, join, leave, transfer, drain, maintenance or trial-step.',
  }),
  member: Nullable(Type.String()),
  message: Type.String(),
  remainingMs: Nullable(Type.Number({ description: 'Until its deadline; null for a drain.' })),
});

export const HealthSchema = Type.Object(
  {
    severity: OneOf(['ok', 'warning', 'error'], {
      description: 'Of the worst problem.',
    }),
    summary: Type.String({
      description:
        'Who carries the traffic, who can take over, and whether sessions would survive a failure now.',
    }),
    sessionsSafe: Type.Boolean({
      description:
        'Every standby that can take over has a fresh proof, no problem puts sessions at risk, and no session is unproven.',
    }),
    protection: ProtectionField(
      'It is `protected` if sessions are safe, and `unproven` if only unproven sessions stand against that.',
    ),
    ...forecastFields,
    carriers: Type.Array(Type.String(), {
      description: 'Members that are known to carry traffic.',
    }),
    standbys: Type.Array(Type.String(), { description: 'Members that can take over.' }),
    problems: Type.Array(HealthProblemSchema, { description: 'Errors first.' }),
    planned: Type.Optional(
      Type.Array(PlannedChangeSchema, {
        description:
          'Maintenance, and other planned work that explains problems. Absent if there is none.',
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
