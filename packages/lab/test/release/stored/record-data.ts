import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FlowAttribute } from '@raftwall/flow-table';
import { CommandBatch, CommandChannel } from '@raftwall/netlink';
import { expect } from 'vitest';
import {
  attributeCases,
  expectationOf,
  protocolCases,
} from '../../../../daemon/test/support/sample-flows.ts';
import { hasSipHelper } from '../../../../netlink/test/support/sip-helper.ts';
import {
  type Cluster,
  changeMembers,
  type Firewall,
  seedFlows,
  waitFor,
} from '../../../src/index.ts';
import { apply, managed } from '../../rules/managed-site.ts';
import { SEEDED_SOURCE } from '../../support/flows.ts';
import { withCluster } from '../../support/with-cluster.ts';
import { rulesets, writeLocalFile } from './rulesets.ts';
import { declareSets, makeSharedState } from './shared-state.ts';
import { readStoredState, readTakeovers, waitApplied } from './stored-state.ts';

const DAY_SECONDS = 86_400;
/** Enough to fill several segments of the log. */
const PASSING_FLOWS = 4000;
/** In a segment's header. */
const REUSED_OFFSET = 311;

const samples = [...protocolCases(), ...attributeCases()]
  .map(({ flow }) => flow)
  .filter(({ helper }) => helper !== 'sip' || hasSipHelper());
const expectationCount = samples.filter((it) => it.attributes & FlowAttribute.helper).length;
const capture = { filter: { protocols: [...new Set(samples.map(({ protocol }) => protocol))] } };

/**
 * Runs two clusters of a release through the same history, and writes an archive and the expected state for each.
 * - `crashed`: the whole log, and a checkpoint that is older than its end. The daemons are killed.
 * - `stopped`: a compacted log that ends in a reused segment, a snapshot and a current checkpoint. The daemons stop gracefully. A backup is included.
 */
export async function recordStoredData(tree: string, fixtures: string): Promise<void> {
  for (const name of ['crashed', 'stopped']) {
    const isStopped = name === 'stopped';
    const raftLog = { segmentBytes: 65_536, trailingEntries: isStopped ? 0 : 100_000 };
    const scenario = async (cluster: Cluster) => {
      const { firewalls, directory } = cluster;
      const { raftwall } = await makeHistory(cluster);
      const members = firewalls.map(({ id }) => `${id}/data`);
      const archive = (...paths: string[]) =>
        execFileSync('tar', [
          '-czf',
          join(fixtures, `${name}.tar.gz`),
          '--exclude=lock',
          '-C',
          directory,
          ...paths,
        ]);
      if (isStopped) {
        await fillUntilReuse(cluster);
        await raftwall.command(['snapshot', 'save', join(directory, 'backup')]);
        for (const firewall of firewalls) await firewall.raftwall.command(['snapshot']);
        await stopAll(cluster);
        expect(readdirSync(join(firewalls[0]!.dataDirectory, 'log')).length).toBeLessThan(5);
        archive(...members, 'backup');
        const takeovers = await readTakeovers(tree, cluster);
        writeFileSync(join(fixtures, 'takeovers.json'), JSON.stringify(takeovers));
      } else {
        await Promise.all(firewalls.map((firewall) => firewall.killDaemon()));
        archive(...members);
        // The expected state is the release's own reading of the files.
        await Promise.all(firewalls.map((firewall) => firewall.keepalived.stop()));
        for (const firewall of firewalls) firewall.startRaftwall();
        await waitApplied(cluster);
        await stopAll(cluster);
      }
      const states = await Promise.all(
        firewalls.map((it) => readStoredState(tree, it.dataDirectory)),
      );
      for (const [at, state] of states.entries()) {
        expect([state.flows.length, state.expectations.length]).toEqual([
          samples.length,
          expectationCount,
        ]);
        // A member that got a snapshot at feature level 0 lacks the activations before it.
        if (at > 0 && isDeepStrictEqual(state, states[0])) continue;
        const file = at === 0 ? `${name}.json` : `${name}.${firewalls[at]!.id}.json`;
        writeFileSync(join(fixtures, file), JSON.stringify(state).replaceAll('},{"', '},\n{"'));
      }
    };
    await withCluster(
      { ...managed, capture, node: { raftLog }, checksLiveness: false, tls: true, hasCaKey: true },
      scenario,
      async ({ firewalls }) => {
        for (const firewall of firewalls) {
          firewall.raftwall.install(tree);
          await declareSets(firewall.namespace);
          writeLocalFile(firewall);
        }
      },
    );
  }
}

/** Puts changes of rules, of members, of the active node and of flows into the log. @returns the active firewall */
async function makeHistory(cluster: Cluster): Promise<Firewall> {
  const first = await cluster.waitActive();
  const second = cluster.firewalls.find((firewall) => firewall !== first)!;
  await apply(first, rulesets.flushing.text, '--yes');
  await makeSharedState(cluster);
  await apply(second, rulesets.including.text, '--yes');
  await changeMembers(cluster, 'add', 'fw9', '10.77.0.9:7650');
  await changeMembers(cluster, 'remove', 'fw9');
  await first.raftwall.command(['flows', 'limit', '123456']);
  await seedFlows(first.namespace, { count: PASSING_FLOWS, directory: cluster.directory });
  await waitForFlows(cluster, PASSING_FLOWS);
  // LevelDB writes its first table file when it is opened again.
  await second.stopDaemon();
  second.startRaftwall();
  await cluster.waitReady();
  await first.raftwall.command(['transfer', second.id]);
  await cluster.waitReady();
  await second.raftwall.command(['flows', 'delete', '--src', SEEDED_SOURCE]);
  await waitForFlows(cluster, 0);
  await inject(second);
  await waitForFlows(cluster, samples.length);
  await second.raftwall.command(['flows', 'mark', '77', '--proto', 'udp']);
  // Questions and answers, which are entries of feature level 2.
  await first.raftwall.command(['explain', '--proto', 'udp']);
  for (const { raftwall } of cluster.firewalls) await raftwall.command(['-R']);
  await second.raftwall.command(['verify']);
  return second;
}

/** Adds, deletes and compacts flows until a member writes to the file of a compacted segment. */
async function fillUntilReuse(cluster: Cluster): Promise<void> {
  const { namespace, raftwall } = await cluster.waitActive();
  const endsInReusedFile = ({ dataDirectory }: Firewall): boolean => {
    const segments = readdirSync(join(dataDirectory, 'log')).filter((it) =>
      it.endsWith('.segment'),
    );
    return readFileSync(join(dataDirectory, 'log', segments.sort().at(-1)!))[REUSED_OFFSET] === 1;
  };
  for (let round = 0; !cluster.firewalls.some(endsInReusedFile); round += 1) {
    expect(round, 'rounds until a segment is reused').toBeLessThan(10);
    await Promise.all(cluster.firewalls.map((it) => it.raftwall.command(['snapshot'])));
    await seedFlows(namespace, { count: PASSING_FLOWS, directory: cluster.directory });
    await waitForFlows(cluster, samples.length + PASSING_FLOWS);
    await raftwall.command(['flows', 'delete', '--src', SEEDED_SOURCE]);
    await waitForFlows(cluster, samples.length);
  }
}

/** Creates flows of every protocol, kind of NAT and attribute, and an expectation for each helper. */
async function inject({ namespace }: Firewall): Promise<void> {
  const onFailure = (error: Error) => expect.unreachable(error.message);
  const channel = new CommandChannel(
    { namespace: `/run/netns/${namespace.name}` },
    { onFailure, metrics: null },
  );
  const batch = new CommandBatch();
  for (const flow of samples) {
    batch.reset();
    batch.create(Object.assign(flow, { timeoutSeconds: DAY_SECONDS }));
    if (flow.attributes & FlowAttribute.helper) batch.expect(expectationOf(flow));
    expect((await channel.execute(batch)).errnos.filter((errno) => errno !== 0)).toHaveLength(0);
  }
  await channel.stop();
}

async function waitForFlows(cluster: Cluster, count: number): Promise<void> {
  await waitFor(`every table has ${count} flows`, async () => {
    const all = [...(await cluster.statuses()).values()];
    if (
      all.filter(({ flows, quorum }) => quorum && flows === count).length ===
      cluster.firewalls.length
    )
      return true;
    throw new Error(`they have ${all.map(({ flows }) => flows)}`);
  });
}

/** keepalived stops first, so that no node becomes active while the others stop. */
async function stopAll({ firewalls, holder }: Cluster): Promise<void> {
  const standbysFirst = firewalls.toSorted((a, b) => Number(a === holder) - Number(b === holder));
  for (const { keepalived } of standbysFirst) await keepalived.stop();
  expect(await Promise.all(firewalls.map((firewall) => firewall.stopDaemon()))).toEqual([0, 0, 0]);
}
