import type { NodeStatus } from '@raftwall/admin-api/client';
import type { CommandContext, Run } from '../context.ts';
import { statusAfterElection } from '../election-wait.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { CONNTRACKD_TOPICS } from '../output/conntrackd-statistics.ts';
import { flowLine } from '../output/flow-line.ts';
import { expectationXml, flowXml } from '../output/flow-xml.ts';
import type { Statistics } from '../output/statistics.ts';
import { jsonText } from '../output/table.ts';
import { printExpectations } from './expectations.ts';
import { printFlows, unconfirmedText } from './flows.ts';
import { shutDown } from './shutdown.ts';
import { showStatistics } from './statistics.ts';

/** conntrackd's verbs as the command line gives them: `true` for one without its optional parameter. */
export interface VerbOptions {
  readonly i?: string | true;
  readonly e?: string | true;
  readonly x?: true;
  readonly c?: string | true;
  readonly f?: string | true;
  readonly F?: string | true;
  readonly R?: string | true;
  readonly B?: true;
  readonly n?: true;
  readonly t?: true;
  readonly s?: string | true;
  readonly k?: true;
  /** With -F on the active node: the person means it. */
  readonly yes?: true;
}

type Verb = Exclude<keyof VerbOptions, 'yes'>;

/** What stands beside a verb. */
interface Beside {
  readonly xml: boolean;
  readonly yes: boolean;
}

const CONNTRACK = ['ct'];
const EXPECTATIONS = ['exp', 'expect'];
const TABLES = [...CONNTRACK, ...EXPECTATIONS];

/** What each verb does; the parameter is '' where none was given. */
const VERBS: Readonly<Record<Exclude<Verb, 'x'>, (parameter: string, beside: Beside) => Run>> = {
  i: (table, { xml }) => list('i', 'local', { table, xml }),
  e: (table, { xml }) => list('e', 'remote', { table, xml }),
  c: (table) => reconcile('c', table),
  R: (table) => reconcile('R', table),
  B: () => reconcile('B', ''),
  n: () => reconcile('n', ''),
  f: (cache) => {
    checkParameter('f', cache, ['internal', 'external']);
    return nothing('there are no caches to flush: the replicated table is the only one');
  },
  t: () => nothing('no purge is needed: standbys follow the replicated table'),
  s: statistics,
  F: (table, { yes }) => flush(table, yes),
  k: () => shutDown,
};

/**
 * The run of conntrackd's verbs; of several the last one counts, as in conntrackd.
 * @param given In the order of the command line.
 * @throws {CommandError} If a parameter is not one that the verb takes.
 */
export function runVerb(options: VerbOptions, given: readonly string[]): Run {
  const isVerb = (name: string): name is keyof typeof VERBS => Object.hasOwn(VERBS, name);
  const verb = given.filter(isVerb).at(-1);
  if (verb === undefined) throw new CommandError('-x alone lists nothing', 'Use it with -i or -e.');
  const parameter = options[verb];
  const beside = { xml: options.x === true, yes: options.yes === true };
  return VERBS[verb](typeof parameter === 'string' ? parameter : '', beside);
}

function list(
  verb: Verb,
  origin: 'local' | 'remote',
  { table, xml }: { table: string; xml: boolean },
): Run {
  checkParameter(verb, table, TABLES);
  return async (context) => {
    if (EXPECTATIONS.includes(table)) {
      const { node } = await context.client.status();
      const all = await context.client.expectations({ consistency: 'local' });
      const wanted = all.filter((it) => (it.node === node) === (origin === 'local'));
      await printExpectations(context, wanted, xml ? expectationXml : undefined);
      return EXIT.done;
    }
    const line = xml ? flowXml : undefined;
    const json = context.json ? JSON.stringify : undefined;
    const text = line ?? json ?? ((flow) => flowLine(flow, { remainingTime: false }));
    await printFlows(context, { origin, consistency: 'local' }, (flow) => text(flow));
    return EXIT.done;
  };
}

function reconcile(verb: Verb, table: string): Run {
  checkParameter(verb, table, TABLES);
  return async ({ client, terminal, json }: CommandContext) => {
    const done = await client.reconcile(`raftwall -${verb}`);
    if (json) await terminal.out(jsonText(done));
    return EXIT.done;
  };
}

/** A flush of the MASTER deletes the flows everywhere. A standby's kernel follows the table. */
function flush(table: string, isSure: boolean): Run {
  checkParameter('F', table, CONNTRACK);
  return async (context) => {
    const { client, terminal } = context;
    const current = await client.status();
    // With VRRP, the quorum does not decide who is in charge, so a lone MASTER does not wait.
    const status = current.vrrp === null ? await statusAfterElection(client) : current;
    const { node } = status;
    if (!isInCharge(status)) {
      terminal.err(
        `raftwall: ${node} is not the active node: its kernel is resynced from the replicated table\n`,
      );
      return reconcile('F', table)(context);
    }
    if (!isSure) {
      throw new CommandError(
        `-F on ${node}, which forwards traffic, deletes every flow in the cluster`,
        'To confirm, add --yes.',
      );
    }
    const { flows, unconfirmed } = await client.orderFlows({ query: {} }, { all: true });
    const isConfirmed = unconfirmed.length === 0;
    terminal.err(`raftwall: ${flows} flows deleted on ${isConfirmed ? 'all members' : node}\n`);
    if (!isConfirmed) terminal.err(unconfirmedText(unconfirmed));
    return EXIT.done;
  };
}

/** Whether the node's kernel decides about the flows of a traffic group. Without VRRP and a quorum, each firewall is on its own. */
function isInCharge({ node, active, vrrp, groups, quorum, witness }: NodeStatus): boolean {
  if (node === active || vrrp?.state === 'MASTER') return true;
  if (vrrp === null && !quorum) return !witness;
  return groups.slice(1).some((it) => it.active === node || it.local?.vrrp?.state === 'MASTER');
}

/** As in conntrackd, a topic may be abbreviated, and `multicast` is the old name of `link`. */
function statistics(parameter: string): Run {
  const topics = Object.keys(CONNTRACKD_TOPICS) as Statistics[];
  const name = parameter === 'multicast' ? 'link' : parameter || 'ct';
  const topic = topics.find((known) => known.startsWith(name));
  if (topic === undefined) throw unknownParameter('s', parameter, topics);
  return showStatistics(topic);
}

function nothing(why: string): Run {
  return async ({ client, terminal }) => {
    // A runbook that does not reach the daemon must notice, even where there is nothing to do.
    await client.readiness();
    terminal.err(`raftwall: nothing was changed, ${why}\n`);
    return EXIT.done;
  };
}

function checkParameter(verb: Verb, parameter: string, allowed: readonly string[]): void {
  if (parameter === '' || allowed.includes(parameter)) return;
  throw unknownParameter(verb, parameter, allowed);
}

function unknownParameter(verb: Verb, parameter: string, allowed: readonly string[]): CommandError {
  return new CommandError(
    `unknown parameter \`${parameter}' for option \`-${verb}'`,
    `Valid values: ${allowed.join(', ')}.`,
  );
}
