import {
  type AdminClient,
  type NodeStatus,
  plannedText,
  RefusedError,
  type TrialMember,
} from '@raftwall/admin-api/client';
import { diffLines } from 'diff';
import type { Run } from '../context.ts';
import { statusAfterElection } from '../election-wait.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { untestedTexts } from '../output/paths-text.ts';
import { jsonText } from '../output/table.ts';
import type { MachineOptions } from '../setup/machine.ts';
import { clientOf } from '../setup/startup.ts';
import { planLive } from './live-plan.ts';
import { inspectMember, isMaster } from './member.ts';
import { readBeLiberal } from './originals.ts';
import { reportText, settledSeconds, type TrialReport } from './report-text.ts';

const differenceCode = /-differs?$|^comparison-incomplete$/;

/** `trial report`: what raftwall would do for this site's own traffic, and at what cost. */
export function report(options: MachineOptions): Run {
  return async ({ client: given, terminal, json }) => {
    const client = options.root ? clientOf((await inspectMember(options)).config) : given;
    // Before the survey, whose dump would count as cost.
    const facts = await client.trial();
    const status = await freshStatus(client);
    const { coverage, health, members } = status;
    const firewalls = members.filter(({ witness }) => !witness);
    const problems = health.problems.filter(
      ({ code, inProgress }) => !inProgress && code !== 'flows-not-replicated',
    );
    const result: TrialReport = {
      node: status.node,
      firewalls: firewalls.map(({ id }) => id),
      share: coverage?.forwarded && status.quorum ? coverage.replicated / coverage.forwarded : null,
      replicatedFlowsSafe: health.replicatedFlowsSafe,
      planned: plannedText(health),
      forwarded: coverage?.forwarded ?? 0,
      replicated: coverage?.replicated ?? 0,
      lost: coverage?.classes ?? [],
      differences: problems.filter(({ code }) => differenceCode.test(code)),
      problems: problems.filter(({ code }) => !differenceCode.test(code)),
      untested: untestedTexts(status).map((it) => `${it}.`),
      advice: health.advice ?? [],
      costs: facts.map(({ priorities: _, ...cost }) => ({
        ...cost,
        settled: cost.seconds >= settledSeconds,
      })),
      changes: status.trial
        ? await changesOf({ ...(await rootOf(client)), ...options }, status, facts)
        : [],
      order: firewalls
        .filter(({ trial }) => trial)
        .toSorted((a, b) => Number(isMaster(a)) - Number(isMaster(b)))
        .map(({ id }) => id),
    };
    await terminal.out(json ? jsonText(result) : reportText(result));
    return EXIT.done;
  };
}

/** A survey makes the active nodes count their flows, and all members list their rules. */
async function freshStatus(client: AdminClient): Promise<NodeStatus> {
  await client
    .survey()
    .catch((error: unknown) => (error instanceof RefusedError ? null : Promise.reject(error)));
  return await statusAfterElection(client);
}

/** A node that was set up with `--root` shows that in its data directory. */
async function rootOf(client: AdminClient): Promise<MachineOptions> {
  const { node } = (await client.config()) as { readonly node: { readonly dataDir: string } };
  const root = /^(.+)\/var\/lib\/raftwall$/.exec(node.dataDir)?.[1];
  return root === undefined ? {} : { root };
}

async function changesOf(
  options: MachineOptions,
  status: NodeStatus,
  facts: readonly TrialMember[],
): Promise<readonly string[]> {
  try {
    const member = await inspectMember(options);
    if (member.config.node.id !== status.node)
      return [`Run the report on ${status.node} itself to see this.`];
    const { stopsConntrackd, keepalivedChanges, config, notes } = await planLive(
      member,
      status,
      facts,
    );
    const setsLiberal = config.kernel.tcpWindowTracking === 'liberal' && readBeLiberal() === '0';
    return [
      `raftwalld writes the flows to the kernel while this firewall is BACKUP${stopsConntrackd ? ', and conntrackd stops' : ''}.`,
      ...keepalivedChanges.map(({ path, before, after }) => {
        const added = diffLines(String(before), String(after)).filter((it) => it.added);
        return `${path}: ${added.reduce((sum, it) => sum + it.count, 0)} lines are new or changed. See \`raftwall trial accept --dry-run\`.`;
      }),
      ...(setsLiberal
        ? ['nf_conntrack_tcp_be_liberal goes from 0 to 1, so the kernel checks no TCP windows.']
        : []),
      ...notes.filter((it) => /conntrackd|preempt/.test(it)),
    ];
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return [`This could not be planned: ${error.message}`];
  }
}
