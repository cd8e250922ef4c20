import { beforeAll, expect, it } from 'vitest';
import { firewallAddresses, steeredInterfaces } from '../../src/index.ts';
import { addresses, serveOn, trafficOf } from '../support/many-hosts.ts';
import { stepsOf } from './readme.ts';
import { health, OWN_RULES, Site, sharedRoots, startTraffic } from './site.ts';

const roots = sharedRoots();
const [install, ...setup] = stepsOf('README.md');
const APT = 'apt-get install -y --no-install-recommends';
const SETS = `${APT} ipset
  nft 'table inet portal { set paid { type ipv4_addr; }; }'
  ipset create banned hash:ip`;
const isWell = { sessionsSafe: true, problems: [] };

beforeAll(() => {
  for (const line of [install.script, `${APT} ipset`]) roots().download(line);
}, 300_000);

async function installed(count: number, more: string): Promise<Site> {
  const site = await Site.create(roots(), count);
  await site.take({ where: 'every', script: `${install.script}${OWN_RULES}\n${more}` });
  return site;
}

async function expectSetsFrom(site: Site, name: string, address: string): Promise<void> {
  await site
    .on(name)
    .run(`nft add element inet portal paid '{ ${address} }'\nipset add banned ${address}`);
  for (const machine of site.machines.values()) {
    for (const list of ['nft list set inet portal paid', 'ipset list banned'])
      await expect.poll(() => machine.run(list), { interval: 300 }).toContain(address);
  }
}

it("steering and sets work with the system's own nft, ipset and keepalived, through a power loss", async () => {
  const site = await installed(3, SETS);
  const { hostA, hostB } = site.topology;
  for (const step of setup) await site.take(step);
  const sets = [{ nft: 'inet portal paid' }, { ipset: 'banned' }];
  const settings = { steering: steeredInterfaces, sets, replication: { default: 'sync' } };
  await site.on('fw1').run(`echo '${JSON.stringify(settings)}' | raftwall config apply -`);
  for (const machine of site.machines.values()) {
    await expect
      .poll(() => machine.run('raftwall status'), { interval: 500 })
      .toContain('fw1 33 %, fw2 33 %, fw3 33 %');
    await health(machine).toMatchObject(isWell);
  }

  // Requests reach a standby, and replies the MASTER.
  const master = await site.activeHolder();
  const standby = master === 'fw3' ? 2 : 3;
  await hostA.ip([`route replace default via ${firewallAddresses(standby).left}`]);
  const [servers, client] = [addresses('192.168.1.', 20), trafficOf(hostA)];
  await serveOn(hostB, servers);
  expect(await client('connect', servers, 100, 60)).toBe(0);
  const traffic = await startTraffic(site);
  await expectSetsFrom(site, master, '10.0.0.1');

  await site.powerOff(master);
  await traffic.expectAlive();
  await expectSetsFrom(site, await site.activeHolder(), '10.0.0.2');
  expect(await client('connect', servers, 100, 60)).toBe(0);
  await traffic.expectNoneLost();
}, 600_000);
