import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';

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
