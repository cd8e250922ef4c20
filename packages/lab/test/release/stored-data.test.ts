import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type Cluster, waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { fixturesOf, releases, releasesFrom } from './releases.ts';
import {
  readStoredState,
  readTakeovers,
  type StoredState,
  waitApplied,
} from './stored/stored-state.ts';
import { unpackData } from './stored/unpack-data.ts';

// keepalived does not run: an active node would empty the table, because these kernels have never had its flows.

const ROOT = join(import.meta.dirname, '../../../..');

/** The problems of a cluster without keepalived, whose daemons start and stop at different times. */
const provoked =
  /"problem":"(keepalived-stopped|no-active-node|no-standby|not-ready|no-quorum|member-unreachable)"/;

function errorsInLogs({ firewalls }: Cluster): string[] {
  return firewalls
    .flatMap(({ directory }) =>
      readFileSync(join(directory, 'run/raftwalld.log'), 'utf8').split('\n'),
    )
    .filter((line) => /"level":(50|60|"error"|"fatal")/.test(line) && !provoked.test(line));
}

/** Starts all daemons on their directories, and stops them when they have applied the log. @returns the state of each */
async function open(cluster: Cluster): Promise<StoredState[]> {
  const { firewalls } = cluster;
  for (const firewall of firewalls) firewall.startRaftwall();
  await waitApplied(cluster);
  expect(await Promise.all(firewalls.map((firewall) => firewall.stopDaemon()))).toEqual([0, 0, 0]);
  // A node replaces damaged files from other sources, and only its log shows that.
  expect(errorsInLogs(cluster)).toEqual([]);
  return await Promise.all(firewalls.map((it) => readStoredState(ROOT, it.dataDirectory)));
}

const checked = process.env['RAFTWALL_TEST_LONG'] === '1' ? releases : releases.slice(-1);

describe.each(checked)('data written by release $version', (release) => {
  const withData = (
    name: string,
    scenario: (cluster: Cluster, expected: StoredState) => Promise<void>,
  ) =>
    withMachines({}, async (cluster) => {
      await scenario(cluster, await unpackData(release, name, cluster));
    });

  it.each([
    ['a checkpoint and the log after it', 'crashed', []],
    ['the log alone', 'crashed', ['table', 'snapshots']],
    ['a checkpoint and a compacted log', 'stopped', ['snapshots']],
    ['a snapshot and a compacted log', 'stopped', ['table']],
  ])('%s: every member has the whole state', async (_, name, removed) => {
    await withData(name, async (cluster, common) => {
      for (const { dataDirectory } of cluster.firewalls) {
        for (const part of removed)
          rmSync(join(dataDirectory, part), { recursive: true, force: true });
      }
      for (const [at, state] of (await open(cluster)).entries()) {
        const own = join(fixturesOf(release), `${name}.${cluster.firewalls[at]!.id}.json`);
        const { featureLevel, ...expected }: StoredState = existsSync(own)
          ? JSON.parse(readFileSync(own, 'utf8'))
          : common;
        expect(state).toMatchObject(expected);
        expect(state.featureLevel).toBeGreaterThanOrEqual(featureLevel);
      }
    });
  });

  it('a backup: every member that restores it has the whole state, in a new epoch', {
    tags: ['long'],
  }, async () => {
    await withData('stopped', async (cluster, expected) => {
      for (const { raftwall, dataDirectory } of cluster.firewalls) {
        rmSync(dataDirectory, { recursive: true });
        const backup = join(cluster.directory, 'backup');
        await raftwall.command(['snapshot', 'restore', backup, '--config', raftwall.configure()]);
      }
      const { flows, expectations, flowsMax, voters, activations, epochs } = expected;
      for (const state of await open(cluster)) {
        expect(state).toMatchObject({ flows, expectations, flowsMax, voters, activations });
        expect(state.shared).toMatchObject(expected.shared ?? {});
        for (const [group, epoch] of Object.entries(epochs))
          expect(state.epochs[group]).toBe(epoch + 1);
      }
    });
  });

  it('the peers file: a member that has lost its data is still refused', async () => {
    await withData('stopped', async ({ firewalls }) => {
      const wiped = firewalls[2]!;
      rmSync(wiped.dataDirectory, { recursive: true });
      for (const firewall of firewalls) firewall.startRaftwall();
      const log = () => readFileSync(join(firewalls[0]!.directory, 'run/raftwalld.log'), 'utf8');
      await expect.poll(log).toMatch(/fw3 .*a data directory was replaced/);
      expect(await waitFor('its status', () => wiped.raftwall.status())).toMatchObject({
        flows: 0,
        quorum: false,
      });
    });
  });
});

it.for(releasesFrom('0.6.0'))(
  'the takeovers that release $version has recorded are read whole',
  (release) =>
    withMachines({}, async (cluster) => {
      await unpackData(release, 'stopped', cluster);
      const recorded = JSON.parse(
        readFileSync(join(fixturesOf(release), 'takeovers.json'), 'utf8'),
      );
      expect(recorded).toContainEqual(expect.objectContaining({ ledIn: expect.any(String) }));
      expect(await readTakeovers(ROOT, cluster)).toEqual(recorded);
    }),
);
