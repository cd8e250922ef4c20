import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { slowdown } from '../../../daemon/test/support/slowdown.ts';
import { plan } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';

const sh = ({ namespace }, script) => namespace.exec('sh', ['-ec', script]);
const bans = [plan.hostA, ...Array.from({ length: 19 }, (_, at) => `10.9.0.${at + 1}`)];
const options = {
  firewalls: 2,
  ...(slowdown > 1 && { timing: 'slow', checksLiveness: false }),
};

async function connects({ topology }) {
  const script = `const it = net.connect({ host: '${plan.hostB}', port: ${plan.arrivalsPort}, timeout: ${1500 * slowdown} }, () => { console.log('yes'); it.destroy(); });
    it.on('error', () => {}).on('timeout', () => it.destroy());`;
  return (await topology.hostA.exec(process.execPath, ['-e', script])).includes('yes');
}

/** `verify` waits until each firewall's changes are in the log, and the second time until they are in the other kernel. */
async function expectEverywhere({ firewalls, holder }, listing, addresses) {
  for (const _ of firewalls) await holder.raftwall.command(['verify']);
  for (const it of firewalls)
    expect((await sh(it, listing)).match(/\d+\.\d+\.\d+\.\d+/g)?.sort()).toEqual(
      addresses.toSorted(),
    );
}

async function startServer(cluster) {
  const arrivals = await cluster.keepOpening({ perSecond: 1 });
  await arrivals.settle(15_000 * slowdown);
  expect(await connects(cluster)).toBe(true);
}

it(
  'bans from before the replication outlast a reload on the standby, and a delisted element goes everywhere',
  () =>
    withCluster(options, async (cluster) => {
      const { firewalls, holder } = cluster;
      const standby = firewalls.find((it) => it !== holder);
      const load = (listed) => `nft 'table inet bans; delete table inet bans; table inet bans {
        set s { type ipv4_addr; elements = { ${listed} }; }
        chain gate { type filter hook forward priority -5; ip saddr @s drop; }
      }'`;
      const listing = 'nft list set inet bans s';
      await startServer(cluster);
      for (const it of firewalls)
        await sh(it, `${load('10.8.0.1')}; nft add element inet bans s { ${bans} }`);
      const settings = join(holder.directory, 'sets.yaml');
      writeFileSync(settings, 'sets: [{ nft: inet bans s }]');
      await holder.raftwall.command(['config', 'apply', settings]);
      await expect
        .poll(() => holder.raftwall.command(['verify']), { timeout: 20_000 * slowdown })
        .toMatch(/(elements: 21.*){2}/s);
      await expectEverywhere(cluster, listing, [...bans, '10.8.0.1']);

      await sh(standby, load('10.8.0.1'));
      await expectEverywhere(cluster, listing, [...bans, '10.8.0.1']);
      expect(await connects(cluster)).toBe(false);
      await sh(holder, load('10.8.0.2'));
      await expectEverywhere(cluster, listing, [...bans, '10.8.0.2']);
    }),
  120_000 * slowdown,
);

it(
  'bans outlast quick reloads of an ipset that iptables-legacy uses',
  () => {
    const RULE = 'iptables-legacy -w -A FORWARD -m set --match-set s src -j DROP';
    const fileOf = (listed) => `create s hash:ip\nadd s ${listed}`;
    const load = (file) => `echo '${file}' | ipset restore; ${RULE}`;
    const reload = (file) =>
      `${RULE.replace('-A', '-D')}; until ipset -q destroy s; do :; done; ${load(file)}`;
    const scenario = async (cluster) => {
      const { firewalls, holder } = cluster;
      const standby = firewalls.find((it) => it !== holder);
      // A reload of a few milliseconds falls between two checks in most runs. The pause makes that certain.
      const reloadUnseen = (file) =>
        sh(
          standby,
          `kill -STOP ${standby.raftwall.pid}; trap 'kill -CONT ${standby.raftwall.pid}' EXIT; ${reload(file)}`,
        );
      await startServer(cluster);
      const saved = await sh(standby, 'ipset save s');
      await sh(holder, bans.map((it) => `ipset add s ${it}`).join('\n'));
      await expectEverywhere(cluster, 'ipset save s', [...bans, '10.8.0.1']);
      for (const [file, listed] of [
        [saved, '10.8.0.1'],
        [fileOf('10.8.0.1'), '10.8.0.1'],
        [fileOf('10.8.0.2'), '10.8.0.2'],
      ]) {
        await reloadUnseen(file);
        await expectEverywhere(cluster, 'ipset save s', [...bans, listed]);
      }
      expect(await connects(cluster)).toBe(false);
      await sh(standby, `ipset del s ${plan.hostA}`);
      await expectEverywhere(cluster, 'ipset save s', [...bans.slice(1), '10.8.0.2']);
      expect(await connects(cluster)).toBe(true);
    };
    return withCluster(
      { ...options, sections: { sets: [{ ipset: 's' }] } },
      scenario,
      async ({ firewalls }) => {
        for (const it of firewalls) await sh(it, load(fileOf('10.8.0.1')));
      },
    );
  },
  120_000 * slowdown,
);
