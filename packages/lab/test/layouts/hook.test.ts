import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { type Cluster, plan } from '../../src/index.ts';
import { clientOf } from '../support/admin-client.ts';
import { isGreen, waitGreen } from '../support/verdict.ts';
import { sharedCluster, withMachines } from '../support/with-cluster.ts';

/** A file with the name of the action makes it fail. */
const script = `[ ! -e "$DIRECTORY/$0" ] || exit 3
if [ "$0" = take ]; then ip address replace ${plan.virtualLeft}/24 dev eth1; else ip address flush to ${plan.virtualLeft}; fi`;
const options = {
  sections: { vrrp: undefined, failover: { hook: ['/bin/sh', '-c', script] } },
  environment: (DIRECTORY) => ({ DIRECTORY }),
};

it('the VIP stays while take fails, a drain fails while release does, and status shows where the VIP is', () =>
  withMachines(options, async (cluster) => {
    for (const it of cluster.firewalls) it.startRaftwall();
    // While the daemons still start, the first leader can lose its majority, and the active role with it.
    await waitGreen(cluster);
    const first = await cluster.waitActive();
    const second = cluster.firewalls.find((it) => it !== first);
    const health = async () => {
      const { carriers, problems } = (await first.raftwall.status()).health;
      return {
        carriers,
        codes: problems
          .map((it) => it.code)
          .filter((it) => /hook|vips/.test(it))
          .sort(),
      };
    };
    await cluster.waitReady();
    writeFileSync(join(second.directory, 'take'), '');
    await first.raftwall.command(['transfer', second.id]);
    await expect.poll(health).toEqual({ carriers: [first.id], codes: ['failover-hook-failed'] });
    expect((await first.raftwall.status()).health.standbys).not.toContain(second.id);
    await expect(first.raftwall.command(['drain'])).rejects.toThrow(/has not moved the traffic/);
    expect(cluster.holder.id).toBe(first.id);
    rmSync(join(second.directory, 'take'));
    await expect.poll(health).toEqual({ carriers: [second.id], codes: [] });

    writeFileSync(join(second.directory, 'release'), '');
    await expect(second.raftwall.command(['drain'])).rejects.toThrow(/has not moved the traffic/);
    await expect.poll(health).toMatchObject({ codes: ['failover-hook-failed', 'vips-misplaced'] });
    rmSync(join(second.directory, 'release'));
    await cluster.waitActive();
  }));

describe('with a slow take on fw2, the route ends at the active node', () => {
  /** The script `move` of each firewall points the routes of both hosts to it. */
  const hook = ['/bin/sh', '-c', '[ "$0" = release ] || . "$DIRECTORY/move"'];
  const members = [1, 2, 3].map((n) => ({ id: `fw${n}`, address: `10.77.0.${n}` }));
  const sections = {
    cluster: { name: 'lab', members },
    vrrp: undefined,
    failover: { hook, timeoutMs: 5_000 },
  };
  const logOf = (cluster: Cluster) => join(cluster.directory, 'moves');
  const moves = (cluster: Cluster) => readFileSync(logOf(cluster), 'utf8').trim().split('\n');
  const setMove = (cluster: Cluster, n: number, form = 'MOVE') => {
    const routes = [cluster.topology.hostA, cluster.topology.hostB].map(
      ({ name }, side) => `ip -n ${name} route replace default via 192.168.${side}.1${n}`,
    );
    const move = `${routes.join('; ')}; echo fw${n} >>${logOf(cluster)}`;
    const { directory } = cluster.firewall(`fw${n}`);
    mkdirSync(directory, { recursive: true });
    writeFileSync(
      join(directory, 'move'),
      `echo begun >>${logOf(cluster)}\n${form.replace('MOVE', move)}`,
    );
  };
  const step = sharedCluster({ ...options, sections }, async (cluster) => {
    for (const it of cluster.firewalls) {
      await it.namespace.exec('iptables', ['-t', 'nat', '-F']);
      setMove(cluster, it.index);
      it.startRaftwall();
    }
    await cluster.waitReady();
    await cluster.firewall('fw1').raftwall.command(['transfer', 'fw1']);
  });

  /** @returns a check for the time after the slow call */
  async function beginTake(cluster: Cluster, form = 'sleep 4; MOVE') {
    const { raftwall } = cluster.firewall('fw1');
    await waitGreen(cluster);
    setMove(cluster, 2, form);
    // With live sessions, a judged transfer would return only after the hook.
    await raftwall.command(['transfer', 'fw2', '--force']);
    await expect.poll(() => moves(cluster).at(-1)).toBe('begun');
    const ended = sleep(4_500);
    expect(isGreen(await raftwall.status())).toBe(false);
    return async () => {
      await ended;
      await expect.poll(async () => isGreen(await raftwall.status()), { interval: 300 }).toBe(true);
      expect(moves(cluster).at(-1)).toBe((await raftwall.status()).active);
    };
  }

  for (const [name, form] of [
    ['after a drain', 'sleep 4; MOVE'],
    ['when a child of the hook moves it', '(sleep 4; MOVE) &'],
    ['when the hook times out', 'MOVE; echo begun >>"$DIRECTORY/../moves"; sleep 60'],
  ]) {
    step(name, async (cluster) => {
      const { raftwall } = cluster.firewall('fw2');
      const expectRoute = await beginTake(cluster, form);
      await clientOf(cluster.firewall('fw2')).drain();
      expect(moves(cluster).at(-1)).toBe((await raftwall.status()).active);
      await expectRoute();
      await raftwall.command(['undrain']);
    });
  }

  step('when its daemon is killed', async (cluster) => {
    const expectRoute = await beginTake(cluster);
    const before = moves(cluster).length;
    await cluster.firewall('fw2').killDaemon();
    await sleep(4_500);
    expect(moves(cluster).slice(before)).not.toContain('fw2');
    cluster.firewall('fw2').startRaftwall();
    await cluster.waitReady();
    await expectRoute();
  });

  step('when it is cut off', async (cluster) => {
    const expectRoute = await beginTake(cluster);
    await cluster.topology.setLink(2, 'members', 'down');
    await expect.poll(() => moves(cluster).at(-1)).toBe('fw2');
    await expect.poll(() => moves(cluster).at(-1)).toMatch(/fw[13]/);
    await cluster.topology.setLink(2, 'members', 'up');
    await expectRoute();
  });

  step('after a stop, and the sessions survive', async (cluster) => {
    const traffic = await cluster.openSessions({ sessions: 10 });
    await beginTake(cluster);
    const before = moves(cluster).length;
    expect(await cluster.firewall('fw2').stopDaemon()).toBe(0);
    expect(moves(cluster).slice(before)).toContain('fw2');
    expect(moves(cluster).at(-1)).toBe((await cluster.firewall('fw1').raftwall.status()).active);
    await cluster.firewall('fw2').powerLoss();
    await traffic.assertSurvival();
  });
});
