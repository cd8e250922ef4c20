import { Type } from '@sinclair/typebox';
import { listText } from '../base/wording.ts';
import { Nullable } from './schema-parts.ts';

export const ActivationSchema = Type.Object(
  {
    index: Type.Number({ description: 'Index of the log entry.' }),
    group: Type.String(),
    epoch: Type.Number(),
    node: Type.String(),
    accepted: Type.Boolean(),
    refusedReason: Nullable(Type.String()),
  },
  { $id: 'Activation' },
);

/** Why the active node changed. */
const causes = [
  'first-start',
  'reboot',
  'transfer',
  'drain',
  'node-lost',
  'keepalived-stopped',
  'vrrp-fault',
  'not-ready',
  'split-brain',
  'vrrp-priority',
  'leader-change',
  'unknown',
] as const;

export const FailoverSchema = Type.Object(
  {
    index: Type.Number({
      description: 'Index of the activation in the log; 0 while that waits for a quorum.',
    }),
    group: Type.String(),
    epoch: Type.Number(),
    from: Nullable(Type.String(), {
      description: 'null for the first active node, and if the one before is no longer known.',
    }),
    to: Type.String(),
    atMs: Nullable(Type.Number(), {
      description:
        'When the new node became MASTER, by its wall clock; null if it was not recorded.',
    }),
    durationMs: Nullable(Type.Number(), {
      description:
        'From then until it was active with all flows. This is not the outage. null for a takeover without a quorum.',
    }),
    outageMs: Type.Optional(
      Nullable(Type.Number(), {
        description:
          'The longest that traffic can have stopped: from the last sign that the former firewall forwarded, until the new one was MASTER. null if it was not measured, as for a planned move.',
      }),
    ),
    cause: Type.Unsafe<(typeof causes)[number]>(
      Type.String({ description: `${listText(causes, 'or')}.` }),
    ),
    description: Type.String({ description: 'The cause as a sentence.' }),
  },
  { $id: 'Failover' },
);
