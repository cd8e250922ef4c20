import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { firewallAddresses, plan, reniceThreads, unitEnvironment } from '../../src/index.ts';
import { waitGreen } from '../support/verdict.ts';
import { sharedCluster } from '../support/with-cluster.ts';

// In `strict`, a stall of 240 ms already moves the VIPs.
const shared = sharedCluster(
  { mode: 'strict', tls: true, hasCaKey: true, environment: unitEnvironment },
  async (cluster) => {
    await cluster.start();
    cluster.firewalls.forEach(reniceThreads);
  },
);

const step = (name, scenario) =>
  shared(`${name}: leadership and the VIPs stay`, async (cluster) => {
    const leader = await cluster.waitActive();
    const { term, epoch } = await leader.raftwall.status();
    await scenario(leader, cluster);
    await waitGreen(cluster);
    expect(await leader.raftwall.status()).toMatchObject({ term, epoch, role: 'leader' });
  });

function send({ directory, raftwall }, verb, settings) {
  writeFileSync(join(directory, 'settings.yaml'), JSON.stringify(settings));
  return raftwall.command(['config', verb, join(directory, 'settings.yaml')]);
}

const many = (length, item) => Array.from({ length }, (_, i) => item(i));
const prefixes = (first) => many(1024, (i) => `${first}.${i >> 8}.${i & 255}.0/24`);
const rules = (count, mode, match) => ({
  replication: { rules: many(count, (rule) => ({ mode, match: match(rule) })) },
});

const LARGE = {
  'a filter of 3,072 prefixes': {
    'capture.filter': {
      ignoreAddresses: prefixes(100),
      ignoreEndpoints: prefixes(101),
      addresses: [...prefixes(102).slice(1), '0.0.0.0/0'],
    },
  },
  'rules with 14,000 prefixes': rules(55, 'none', (rule) => ({
    prefixes: many(256, (i) => `10.${rule}.${i}.0/24`),
  })),
  'the mode sync for 16,000 ports': rules(64, 'sync', (rule) => ({
    ports: many(256, (i) => 10_000 + 2 * (256 * rule + i)),
  })),
};

for (const [name, settings] of Object.entries(LARGE)) {
  step(name, async (leader, cluster) => {
    expect(await send(leader, 'diff', settings)).toContain('Checked on fw1, fw2, fw3');
    expect(await send(leader, 'apply', settings)).toContain('in force on fw1, fw2, fw3');
    await waitGreen(cluster);
    await leader.raftwall.command(['config', 'rollback']);
  });
}

step('files above the limits are refused', async (leader) => {
  const zones = (count, zone) => ({ 'capture.filter': { zones: many(count, zone) } });
  await expect(
    send(
      leader,
      'diff',
      zones(500_000, () => 1),
    ),
  ).rejects.toThrow(/too many values.*100000/);
  await expect(
    send(
      leader,
      'diff',
      zones(90_000, () => 1),
    ),
  ).rejects.toThrow(/has 90000 entries/);
  await expect(
    send(
      leader,
      'diff',
      rules(64, 'none', () => ({ ports: many(256, () => 'x') })),
    ),
  ).rejects.toThrow(/ports\[0\]: is "x"/);
  const [, peakKiB] = /VmHWM:\s+(\d+)/.exec(
    readFileSync(`/proc/${leader.raftwall.pid}/status`, 'utf8'),
  );
  expect(peakKiB / 1024).toBeLessThan(500);
});

step('TLS handshakes without a certificate, while a member restarts', async (leader, cluster) => {
  const seconds = 10;
  const stranger = await cluster.topology.addWitness(9);
  const script = join(import.meta.dirname, '../support/handshakes.mjs');
  const target = [firewallAddresses(leader.index).members, `${plan.peerPort}`];
  const follower = cluster.firewalls.find((it) => it !== leader);
  await follower.stopDaemon();
  const answered = stranger.exec(process.execPath, [script, ...target, `${seconds}`]);
  follower.startRaftwall();
  await follower.raftwall.waitReady(seconds - 1);
  expect(Number(await answered)).toBeGreaterThan(32);
  expect(Number(await answered)).toBeLessThan(40 + 10 * seconds);
});
