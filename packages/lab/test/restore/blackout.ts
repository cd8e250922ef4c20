import { expect } from 'vitest';
import { plan, waitFor } from '../../src/index.ts';

/** A kernel that lacks a flow cannot give it the same port again. */
export const randomNat = `-t nat -I POSTROUTING -s ${plan.hostA} -j SNAT --to ${plan.virtualRight} --random-fully`;

export async function cutPower(cluster) {
  cluster.timeline.note('all machines lose power', 'fault');
  const machines = [
    ...cluster.powered.map((it) => it.powerLoss()),
    cluster.witness?.raftwall.kill(),
  ];
  await Promise.all(machines);
}

/** In the order of the systemd unit. @returns the status before keepalived starts */
export async function boot(firewall, loadRules = async (_) => {}) {
  await firewall.powerOn();
  await loadRules(firewall);
  firewall.startRaftwall();
  const status = await waitFor(`${firewall.id} is up`, () => firewall.raftwall.status());
  firewall.startKeepalived();
  return status;
}

export async function expectHealthy(cluster) {
  await cluster.waitReady();
  for (const { raftwall } of cluster.firewalls)
    await expect
      .poll(async () => (await raftwall.status()).health.problems, { interval: 500 })
      .toEqual([]);
}
