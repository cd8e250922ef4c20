import { expect, it, vi } from 'vitest';
import { pause } from '../../src/base/tasks.ts';
import { activeCluster, FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const wanAddress = '203.0.113.7';
const direct = flowOf({ sport: 1, timeoutSeconds: 431_998 });
const masqueraded = flowOf({ sport: 2, natTo: wanAddress, timeoutSeconds: 431_998 });

/** The MASTER has a WAN address that the next MASTER would get too, and both flows. */
async function site() {
  const cluster = await activeCluster();
  const { clock } = cluster;
  const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
  const fixed = fw1.addresses;
  fw1.setAddresses([...fixed, wanAddress]);
  await clock.advance(3_000);
  for (const flow of [direct, masqueraded]) fw1.kernel.born(flow);
  await clock.advance(1_000);
  expect(fw2.kernel.count()).toBe(2);
  /** The address comes and goes once a second, as that of a PPPoE user does. */
  const flap = async (address: string, seconds: number) => {
    const others = fw1.addresses.filter((it) => it !== address);
    for (let left = seconds; left > 0; left -= 1) {
      fw1.setAddresses([...others, address]);
      await clock.advance(100);
      fw1.setAddresses(others);
      await clock.advance(900);
    }
  };
  return { cluster, clock, fw1, fw2, flap };
}

it('K6 a delete while the daemon is down reaches the standby, although other addresses keep leaving', async () => {
  const { clock, fw1, fw2, flap } = await site();
  fw1.kill();
  // A large table takes its time.
  const dump = fw1.kernel.dump.bind(fw1.kernel);
  fw1.kernel.dump = (...parameters) => pause(clock, 1_500).then(() => dump(...parameters));
  fw1.kernel.vanished(direct);
  await fw1.start();

  await flap('100.64.0.1', 8);
  expect([fw2.kernel.has(direct), fw2.kernel.has(masqueraded)]).toEqual([false, true]);
});

it('K6 a lost address delays only the deletes of the flows that use it', async () => {
  const { clock, fw1, fw2, flap } = await site();
  for (const flow of [direct, masqueraded]) fw1.kernel.needsRestore(flow);
  await flap(wanAddress, 3);
  expect([fw2.kernel.has(direct), fw2.kernel.has(masqueraded)]).toEqual([false, true]);
  await clock.advance(25_000);
  expect(fw2.kernel.count()).toBe(0);
});

it('a resync does not count the deletes that it has delayed', async () => {
  const { clock, fw1, fw2, flap } = await site();
  const log = vi.spyOn(fw1.replicator.first.parts.logger, 'info');
  const counted = () => log.mock.calls.reduce((sum, [details]) => sum + (details.deleted ?? 0), 0);
  fw1.kernel.needsRestore(masqueraded);
  await flap(wanAddress, 40);
  expect([counted(), fw2.kernel.has(masqueraded)]).toEqual([0, true]);
  await clock.advance(25_000);
  expect([counted(), fw2.kernel.has(masqueraded)]).toEqual([1, false]);
});

it('a VIP that is added after another address has left starts no new epoch', async () => {
  const groups = [{ name: 'default', select: null, virtualAddresses: ['192.168.1.100'] }];
  const cluster = await new FakeCluster(['fw1', 'fw2'], [], groups).start();
  const fw1 = cluster.node('fw1');
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(1_000);
  const { epoch } = fw1.state.group('default');
  fw1.setAddresses(fw1.addresses.slice(0, 1));
  fw1.setAddresses([...fw1.addresses, '192.168.1.100']);
  await cluster.clock.advance(1_000);
  expect(fw1.state.group('default').epoch).toBe(epoch);
});
