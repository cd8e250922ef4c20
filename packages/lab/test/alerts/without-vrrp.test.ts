import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, it, vi } from 'vitest';
import {
  client,
  daemons,
  init,
  joinAs,
  kill,
  on,
  settled,
  start,
  tokenOf,
  wait,
} from '../setup/loopback-nodes.ts';

/** The cause of a takeover is recorded by then. */
const RECORD_MS = 5_000;

async function seriesOf(pattern: RegExp) {
  const texts = await Promise.all([...daemons.keys()].map((n) => client(n).metrics()));
  return texts.flatMap((it) => it.match(pattern) ?? []);
}
const failovers = () => seriesOf(/^raftwall_unplanned_failover.*}/gm);
const health = async (n: number) => (await client(n).status()).health;

beforeAll(async () => {
  expect(init('y\n').status).toBe(0);
  await start(1);
  for (const n of [2, 3]) {
    expect(joinAs(n, tokenOf(1), ...(n === 3 ? ['--witness'] : [])).status).toBe(0);
    await start(n);
  }
  await vi.waitFor(async () => expect((await client(2).status()).ready).toBe(true), wait);
});

it('a transfer and a restart are no unplanned failovers', async () => {
  expect(on(1, 'transfer', 'fw2')).toMatchObject({ status: 0 });
  await expect.poll(() => client(1).status(), wait).toMatchObject({ ready: true });
  await sleep(RECORD_MS);
  expect(await failovers()).toEqual([]);
  await Promise.all([once(daemons.get(2)!, 'exit'), daemons.get(2)!.kill('SIGTERM')]);
  await start(2);
  await expect.poll(() => client(2).status(), wait).toMatchObject({ ready: true, active: 'fw1' });
  await sleep(RECORD_MS);
  expect(await failovers()).toEqual([]);
});

it('a drain ends at its deadline', async () => {
  expect(on(2, 'drain', '--for', '5s')).toMatchObject({ status: 0 });
  expect(await client(2).status()).toMatchObject({ ready: false, active: 'fw1' });
  await expect.poll(() => client(2).status(), wait).toMatchObject({ ready: true });
  expect(on(1, 'events').stdout).toContain('maintenance of fw2 has ended: the deadline has passed');
});

it('a witness announces its maintenance too', async () => {
  expect(on(3, 'drain', '--for', '10m')).toMatchObject({ status: 0 });
  await kill(3);
  await sleep(RECORD_MS);
  expect(await seriesOf(/^raftwall_(maintenance.*}|root_problem.*fw3.*)/gm)).toEqual(
    Array(2).fill('raftwall_maintenance_remaining_seconds{member="fw3"}'),
  );
  await start(3);
  expect((await health(3)).planned).toContainEqual(
    expect.objectContaining({ kind: 'maintenance' }),
  );
  expect(on(3, 'undrain')).toMatchObject({ status: 0 });
  await expect.poll(() => seriesOf(/^raftwall_maintenance.*/gm), wait).toEqual([]);
});

it('the death of the active node is one unplanned failover', async () => {
  expect(await settled()).toBe(1);
  await kill(1);
  await expect
    .poll(failovers, wait)
    .toEqual([expect.stringContaining('member="fw1",to="fw2",cause="node-lost"')]);
});
