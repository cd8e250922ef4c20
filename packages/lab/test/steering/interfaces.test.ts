import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { hasCommit, olderTree, plan, waitOwners } from '../../src/index.ts';
import { addressIn, addZones, zones } from '../parity/zones.ts';
import { previousRelease } from '../release/releases.ts';
import { addresses, serveOn, trafficOf } from '../support/many-hosts.ts';
import { withMachines } from '../support/with-cluster.ts';

const extra = [
  '-A FORWARD -m state --state NEW,ESTABLISHED -j ACCEPT',
  '-t nat -A PREROUTING -i eth0 -d 192.168.1.12 -j DNAT --to 10.101.1.1',
];
const probesOf = (from, to, length = 60) =>
  Array.from({ length }, (_, at) => {
    const [clientHost, serverHost] = [zones[from].client, zones[to].server];
    const [client, server] = [clientHost, serverHost].map((it) => addressIn(4, it, 1, at + 1));
    return { name: server, clientHost, serverHost, from: client, to: server, server, port: 7 };
  });
const [outbound, inbound, inner] = [
  probesOf('lan', 'wan'),
  probesOf('wan', 'lan'),
  probesOf('lan', 'dmz'),
];
const unanswered = (results) => Object.values(results).filter((it) => it === 'no answer').length;
const problemsOf = async ({ raftwall }) =>
  (await raftwall.status()).health.problems
    .filter((it) => it.code.startsWith('steering'))
    .map((it) => `${it.severity}: ${it.message}`);

function withZones(inside, scenario, prepare?) {
  const sections = { steering: { inside, outside: ['eth0'] } };
  return withMachines({ rules: { extra }, sections }, async (cluster) => {
    const hosts = await addZones(cluster, {});
    await hosts.serve([...outbound, ...inbound, ...inner]);
    await hosts.routeOver(cluster.firewalls);
    await prepare?.(cluster);
    await cluster.start();
    await waitOwners(cluster, cluster.firewalls);
    await scenario(cluster, hosts);
  });
}

it('buckets still move when the first inside interface is deleted on all firewalls', () =>
  withZones(['dmz0', 'eth1'], async (cluster, hosts) => {
    const [fw1, fw2, fw3] = cluster.firewalls;
    expect(unanswered(await hosts.open(outbound))).toBe(0);
    for (const it of [fw2, fw3]) await it.namespace.ip(['link del dmz0']);
    await waitOwners(cluster, [fw1]);
    await fw1.namespace.ip(['link del dmz0']);
    await waitOwners(cluster, cluster.firewalls);
    await expect
      .poll(async () => (await problemsOf(fw1)).sort())
      .toEqual(cluster.firewalls.map(({ id }) => `warning: ${id} has no interface dmz0.`));
    await Promise.all([fw3.powerLoss(), hosts.routeOver([fw1, fw2])]);
    await waitOwners(cluster, [fw1, fw2]);
    expect([await hosts.open(outbound), await hosts.resume()].map(unanswered)).toEqual([0, 0]);
  }));

it("status names an unlisted interface, and DNAT of one firewall's address, within 10 s", () =>
  withZones(['eth1'], async (cluster, hosts) => {
    const [fw1] = cluster.firewalls;
    const named = (probes) =>
      expect.poll(
        () =>
          hosts
            .open(probes)
            .then(() => problemsOf(fw1))
            .then(String),
        { timeout: 10_000 },
      );
    await named(inner).toMatch(/error: .* on dmz0, which the section steering does not list/);
    const file = join(fw1.directory, 'settings.yaml');
    writeFileSync(file, 'steering: { inside: [eth1, dmz0], outside: [eth0] }');
    await fw1.raftwall.command(['config', 'apply', file]);
    await waitOwners(cluster, cluster.firewalls);
    await named(inner).toBe('');
    expect(unanswered(await hosts.open(inner))).toBe(0);
    await named([{ ...inbound[0], to: '192.168.1.12' }]).toMatch(
      /fw2 .* on eth0 for 192.168.1.12,/,
    );
  }));

it('connections between inside networks open at each step of an upgrade from the previous release', async ({
  skip,
}) => {
  const { commit } = previousRelease;
  skip(!(await hasCommit(commit)), `this checkout lacks commit ${commit}`);
  const installOlder = async ({ firewalls }) => {
    const older = await olderTree(commit);
    for (const it of firewalls) it.raftwall.install(older);
  };
  const scenario = async (cluster, hosts) => {
    for (const it of cluster.firewalls.toReversed()) {
      await it.stopDaemon();
      it.raftwall.install(null);
      it.startRaftwall();
      await cluster.waitReady();
      await waitOwners(cluster, cluster.firewalls);
      expect(
        [await hosts.open([...inner, ...outbound]), await hosts.resume()].map(unanswered),
      ).toEqual([0, 0]);
    }
  };
  await withZones(['eth1', 'dmz0'], scenario, installOlder);
});

it("a standby's outside addresses answer through NAT, and the VIP despite stateful output rules", () => {
  const own = addresses('192.168.1.', 12);
  const scenario = async ({ firewalls, holder, topology }, hosts) => {
    expect(await trafficOf(topology.hostA)('connect', own, 100, own.length)).toBe(0);
    await trafficOf(holder.namespace)('serve', []);
    const probes = inbound.map((it) => ({ ...it, to: plan.virtualRight }));
    expect(unanswered(await hosts.open(probes))).toBe(0);
    await sleep(500);
    expect((await holder.raftwall.status()).steering.tiedBuckets).toBe(0);
    const rule = '-A OUTPUT -o eth0 -m state ! --state NEW,ESTABLISHED,RELATED -j DROP';
    for (const it of firewalls) await it.namespace.exec('iptables', rule.split(' '));
    await expect.poll(() => hosts.open(probes).then(unanswered), { timeout: 10_000 }).toBe(0);
    expect(unanswered(await hosts.resume())).toBe(0);
  };
  return withZones(['eth1', 'dmz0'], scenario, ({ firewalls }) =>
    serveOn(firewalls[1].namespace, own),
  );
});
