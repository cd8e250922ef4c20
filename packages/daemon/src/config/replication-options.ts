import { serviceProtocols } from '@raftwall/netlink/constants';
import type { FlowMatch, ReplicationMode } from '@raftwall/replicator';
import { markMatch, protocol } from './capture-options.ts';
import type { Faults } from './fault.ts';
import {
  type Draft,
  defaulted,
  describe,
  type Field,
  list,
  mapping,
  optional,
  type Reader,
  required,
  textOf,
} from './field.ts';
import { ipPrefix } from './net-fields.ts';
import { flag, integer, oneOf } from './scalar-fields.ts';

export interface ReplicationRule {
  readonly match: FlowMatch;
  readonly mode: ReplicationMode;
  /** null: the section's own. */
  readonly afterMs: number | null;
}

export interface ReplicationConfig {
  readonly default: ReplicationMode;
  readonly afterMs: number;
  readonly rules: readonly ReplicationRule[];
  readonly syncDeadlineMs: number;
  readonly asymmetric?: boolean;
}

const mode = oneOf(['async', 'sync', 'delayed', 'none']);
const delay = integer(1, 3_600_000, 'milliseconds');

const portRange: Reader<FlowMatch['ports'][number]> = {
  allowed: 'a port from 1 to 65535, or a range such as 8000-8099',
  read(value, at, faults) {
    const match = /^(\d{1,5})(?:\s*[-:]\s*(\d{1,5}))?$/.exec(textOf(value));
    const [first, last] = [Number(match?.[1]), Number(match?.[2] ?? match?.[1])];
    if (first >= 1 && first <= last && last <= 65_535) return { first, last };
    faults.add(at, `is ${describe(value)}`, portRange.allowed);
    return undefined;
  },
};

/** An empty list would match every flow, which an empty variable in a template does not mean. */
function criterion<T>(summary: string, item: Reader<T>): Field<readonly T[]> {
  return {
    ...required(summary, list(item, { min: 1, max: 256 })),
    required: false,
    absent: () => [],
  };
}

const matchFields = {
  protocols: criterion('IP protocols.', protocol),
  ports: criterion("The server's port, before or after DNAT.", portRange),
  prefixes: criterion('Any address of the flow, NAT addresses included.', ipPrefix),
  zones: criterion('Conntrack zones.', integer(0, 65_535)),
  marks: criterion('Conntrack marks, VALUE or VALUE/MASK.', markMatch),
};

const ruleFields = {
  match: required(
    'A flow matches if it matches one entry of each list that is given.',
    mapping(matchFields),
  ),
  mode: required('The mode of the flows that match.', mode),
  afterMs: optional('The delay of this rule, instead of `replication.afterMs`.', delay),
};

/** Keys of `replication`. */
export const replicationFields = {
  default: defaulted('The mode of the flows that match no rule.', mode, 'async'),
  afterMs: defaulted(
    'A flow in mode `delayed` is replicated if it is still open this long after its first reply.',
    delay,
    3000,
  ),
  rules: defaulted(
    'The first rule that matches wins.',
    list(mapping(ruleFields), { min: 0, max: 64 }),
    [],
  ),
  syncDeadlineMs: defaulted(
    'How long the mode `sync`, or `asymmetric`, may hold the first reply of a flow. In the mode `sync`, the reply then passes even if the flow is not replicated yet.',
    integer(1, 10_000, 'milliseconds'),
    200,
  ),
  asymmetric: defaulted(
    'Set it if the two directions of a flow may pass different firewalls. A firewall then holds an unknown reply while it fetches the flow from the others. It waits at most `syncDeadlineMs`, or a second for TCP and ping. If a client reuses a TCP port, the wait can be four times as long.',
    flag,
    false,
  ),
};

/** Reports rules that cannot have the effect that their keys suggest. */
export function checkReplication(
  replication: Draft<typeof replicationFields> | undefined,
  faults: Faults,
): void {
  const rules = replication?.rules ?? [];
  for (const [index, rule] of rules.entries()) {
    const at = ['replication', 'rules', index];
    const lists = Object.keys(matchFields).map((key) => rule.match?.[key as keyof FlowMatch]);
    if (index < rules.length - 1 && lists.every((it) => it?.length === 0)) {
      const problem = 'matches every flow, so the rules after it never apply';
      faults.add([...at, 'match'], problem, 'at least one key, or replication.default');
    }
    if (rule.afterMs != null && rule.mode !== undefined && rule.mode !== 'delayed') {
      faults.add([...at, 'afterMs'], `is set, but the mode is ${rule.mode}`, 'mode: delayed');
    }
    const { protocols = [], ports = [] } = rule.match ?? {};
    if (ports.length > 0 && protocols.some((it) => !serviceProtocols.includes(it))) {
      const problem = 'names a protocol without ports, but the rule has ports';
      const allowed = 'tcp, udp, udplite, sctp, dccp; give other protocols a rule of their own';
      faults.add([...at, 'match', 'protocols'], problem, allowed);
    }
  }
}
