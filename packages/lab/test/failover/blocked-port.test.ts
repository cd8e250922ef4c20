import { expect, it } from 'vitest';
import { dropPackets } from '../../src/faults/dropped-packets.ts';
import { withCluster } from '../support/with-cluster.ts';

it('a standby that accepts member connections and cannot open any is not ready', () =>
  withCluster({}, async (cluster) => {
    const active = await cluster.waitActive();
    const { leader } = await active.raftwall.status();
    const standby = cluster.firewalls.find((it) => it !== active && it.id !== leader)!;
    const status = () => standby.raftwall.status();
    await expect.poll(status, { timeout: 10_000 }).toMatchObject({ ready: true });
    const restore = await dropPackets(standby.namespace, ['OUTPUT -p tcp --dport 7650']);
    await expect.poll(status, { timeout: 15_000 }).toMatchObject({ quorum: false, ready: false });
    await restore();
    await expect.poll(status, { timeout: 20_000 }).toMatchObject({ quorum: true, ready: true });
    expect(cluster.holder).toBe(active);
  }));
