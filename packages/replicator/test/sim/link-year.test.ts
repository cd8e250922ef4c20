import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { LinkSite } from '../../sim/paths/link-site.ts';
import { runWeather } from '../../sim/paths/link-weather.ts';

const dayMs = 86_400_000;
const long = { tags: ['long'], timeout: 3_600_000 };
/** Each night, the sites together run for 365 days. */
const share = bySize({ long: 0.2, nightly: 1 });
const sites = [
  { name: 'a gateway', days: 165, links: [{ gateways: 1 }] },
  { name: 'three hosts', days: 100, links: [{ hosts: 3 }] },
  { name: 'a gateway and only a VIP', days: 80, links: [{ gateways: 1, hasOnlyVip: true }] },
  { name: 'three firewalls', days: 20, firewalls: 3, links: [{ gateways: 2, hosts: 2 }] },
].map((site) => ({ ...site, days: Math.round(site.days * share) }));

it.each(sites)('$name: nothing fails in $days days of weather for all', long, async (plan) => {
  for (let seed = 1; seed <= plan.days; seed += 1) {
    const site = new LinkSite({ ...plan, seed, isBusy: seed % 4 === 0 });
    runWeather(site, dayMs, !plan.links[0].hasOnlyVip);
    expect([seed, [...site.failures]]).toEqual([seed, []]);
    await new Promise(setImmediate);
  }
});

it.each(sites)('$name: a dead port is always found', long, (plan) => {
  const conditions = [0, 0.01, 0.1, 0.2, 0.3, 0.5].map((loss) => ({ loss, delayMs: 0.2 }));
  for (const condition of [
    ...conditions,
    { loss: 0, delayMs: 3_000 },
    { loss: 0.5, delayMs: 3_000 },
  ]) {
    const seconds = Array.from({ length: 100 }, (_, seed) => {
      const site = new LinkSite({ ...plan, seed, isBusy: true });
      const victim = site.firewalls[plan.links[0].hasOnlyVip ? 0 : seed % 2];
      Object.assign(site.weather, condition);
      site.run(site.random.between(600_000, 604_000));
      const diedAtMs = site.nowMs;
      victim.dead.add('net0');
      site.run(120_000, () => site.failures.size > 0);
      expect([condition, seed, ...site.failures.keys()]).toEqual([
        condition,
        seed,
        `${victim.id} net0`,
      ]);
      return (site.nowMs - diedAtMs) / 1_000;
    }).sort((a, b) => a - b);
    const times = `median ${seconds[50].toFixed(1)} s, at most ${seconds[99].toFixed(1)} s`;
    console.log(`${plan.name}, ${JSON.stringify(condition)}: ${times}`);
  }
});
