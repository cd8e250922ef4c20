import { describe, expect, it } from 'vitest';
import { LinkSite } from '../../sim/paths/link-site.ts';
import { runWeather } from '../../sim/paths/link-weather.ts';
import { Hearing, versusActive } from '../../src/health/path-checks/link-results.ts';

const uplink = { gateways: 1 };
const failuresOf = (site: LinkSite) => [...site.failures.keys()];

/** Records the probes. @returns the most that one firewall has sent in any second */
function countProbes(site: LinkSite) {
  const times = new Map(site.firewalls.map((it) => [it, []]));
  site.onProbe = (firewall) => times.get(firewall).push(site.nowMs);
  const inSecond = (all, at) => all.slice(at, at + 50).filter((it) => it <= all[at] + 1_000).length;
  return () =>
    Math.max(...[...times.values()].flatMap((all) => all.map((_, at) => inSecond(all, at))));
}

/** @returns the time until the failure is found */
function kill(site: LinkSite, id: string, link: string) {
  const startMs = site.nowMs;
  site.firewalls.find((it) => it.id === id).dead.add(link);
  site.run(120_000, () => site.failures.size > 0);
  expect(failuresOf(site)).toEqual([`${id} ${link}`]);
  return site.nowMs - startMs;
}

describe('the budget of a port', () => {
  const trunk = (count, link) => Array.from({ length: count }, () => ({ ...link, port: 'trunk' }));

  it.each([
    ['20 idle networks', trunk(20, {})],
    ['200 networks with hosts and a gateway', [...trunk(200, { hosts: 3 }), ...trunk(1, uplink)]],
    ['one network with three hosts', [{ hosts: 3 }]],
  ])('P2: holds for %s, when they sleep and when the port dies', (_, links) => {
    const site = new LinkSite({ links, firewalls: 3, isBusy: true });
    const most = countProbes(site);
    site.run(60_000);
    for (const watch of site.firewalls[0].checks.links.values())
      for (const it of watch.neighbors) site.weather.silent.add(it);
    site.run(30_000);
    site.weather.silent.clear();
    site.run(60_000);
    expect(failuresOf(site)).toEqual([]);
    const diedAtMs = site.nowMs;
    for (const { name } of site.firewalls[1].links) site.firewalls[1].dead.add(name);
    site.run(30_000);
    expect(Math.min(...site.failures.values()) - diedAtMs).toBeLessThan(9_000);
    expect(most()).toBeLessThanOrEqual(8);
  });

  it('lets one dead VLAN of 20 be found within 10 s', () => {
    const site = new LinkSite({ links: trunk(20, { hosts: 1 }) });
    site.run(20_000);
    expect(kill(site, 'fw2', 'net13')).toBeLessThan(9_000);
  });
});

describe.each([
  ['only a VIP', { ...uplink, hasOnlyVip: true }],
  ['one MAC address for both', { ...uplink, sharesMac: true }],
])('an interface with %s', (_, link) => {
  it('P1, P10: the standby sends nothing, and a dead port of the MASTER is found', () => {
    const site = new LinkSite({ links: [link], isBusy: true });
    const senders = new Set();
    site.onProbe = ({ id }) => senders.add(id);
    site.run(10_000);
    expect(kill(site, 'fw1', 'net0')).toBeLessThan(3_500);
    expect([...senders]).toEqual(['fw1']);
  });

  it("does not fail when the gateway is down, also if the standby's port dies meanwhile", () => {
    const site = new LinkSite({ links: [link] });
    site.run(10_000);
    site.weather.silent.add('10.0.0.200');
    site.run(30_000);
    site.firewalls[1].dead.add('net0');
    site.run(30_000);
    expect(failuresOf(site)).toEqual([]);
  });
});

it('a busy MASTER finds its dead port in 1.2 s, whenever it dies', () => {
  for (let atMs = 10_000; atMs < 12_000; atMs += 70) {
    const site = new LinkSite({ links: [uplink], isBusy: true });
    site.run(atMs);
    expect(kill(site, 'fw1', 'net0')).toBeLessThan(1_200);
  }
});

it('P3: a lossy link fails more slowly, and fast again when it has been clean for an hour', () => {
  const site = new LinkSite({ links: [uplink] });
  site.weather.loss = 0.3;
  site.run(600_000);
  expect(kill(site, 'fw2', 'net0')).toBeGreaterThan(5_000);
  site.firewalls[1].dead.clear();
  site.weather.loss = 0;
  site.run(3_700_000);
  site.failures.clear();
  expect(kill(site, 'fw2', 'net0')).toBeLessThan(3_000);
});

it('P3: nothing fails in an hour of changing weather', () => {
  const site = new LinkSite({ links: [uplink, { hosts: 3 }], seed: 7 });
  runWeather(site, 3_600_000, true);
  expect(failuresOf(site)).toEqual([]);
});

it('hosts that fall asleep hold nothing up for long', () => {
  const site = new LinkSite({ links: [{ hosts: 3 }] });
  site.run(3_000);
  for (const at of [10, 11, 12]) site.weather.silent.add(`10.0.0.${at}`);
  site.run(3_000);
  expect(site.firewalls.map(({ checks }) => checks.isPending(site.nowMs))).toEqual([false, false]);
});

it('a second MASTER waits for a probe that it had sent just before its takeover', () => {
  const site = new LinkSite({ links: [uplink] });
  const second = site.firewalls[1];
  site.run(3_000);
  second.dead.add('net0');
  site.run(1_020);
  const links = [[second.checks.links.get('net0'), Hearing.replies]];
  expect(versusActive(links, 4_020)).toBe('unknown');
  site.run(100);
  expect(versusActive(links, 4_020)).toBe('worse');
});

describe('the only isolated port of three', () => {
  const isolatedSite = () => {
    const site = new LinkSite({ links: [uplink], firewalls: 3 });
    site.firewalls[0].isolated.add('net0');
    site.run(7_000);
    return site;
  };

  it('does not fail when the gateway is down for all', () => {
    const site = isolatedSite();
    site.weather.silent.add('10.0.0.200');
    site.run(60_000);
    expect(failuresOf(site)).toEqual([]);
  });

  it('fails within 5 s when it blocks', () => {
    expect(kill(isolatedSite(), 'fw1', 'net0')).toBeLessThan(5_000);
  });
});
