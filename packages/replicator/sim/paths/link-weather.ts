import type { LinkSite } from './link-site.ts';

const minuteMs = 60_000;

/**
 * Changes the weather of a site at random, equally for all firewalls. A spell lasts from seconds to hours, and begins at once. Half of the
 * time is clean, so that loss and delay also set in where no firewall expects them.
 *
 * @param hasOutages the switch itself fails for up to 10 s. A firewall that has only a VIP cannot tell that from a dead port.
 */
export function runWeather(site: LinkSite, forMs: number, hasOutages: boolean): void {
  const { random, weather } = site;
  const endMs = site.nowMs + forMs;
  const neighbors = [...site.firewalls[0]!.checks.links.values()].flatMap((it) => it.neighbors);
  while (site.nowMs < endMs && site.failures.size === 0) {
    const isClean = random.chance(0.5);
    weather.loss = isClean || random.chance(0.3) ? 0 : random.pick([0.5, random.between(0, 0.5)]);
    weather.delayMs =
      isClean || random.chance(0.5) ? 0.2 : random.pick([3_000, random.between(0, 3_000)]);
    weather.jitter = random.pick([0, 0.2, 1]);
    const spellEndMs = site.nowMs + random.between(0, random.pick([1, 10, 180]) * minuteMs);
    const hasBursts = !isClean && random.chance(0.5);
    while (hasBursts && site.nowMs < spellEndMs) {
      weather.isOut = hasOutages && random.chance(0.5);
      for (const it of neighbors) if (random.chance(0.7)) weather.silent.add(it);
      site.run(random.between(20, random.pick([300, 3_000, 10_000])));
      weather.isOut = false;
      // Some stay asleep.
      for (const it of neighbors) if (random.chance(0.9)) weather.silent.delete(it);
      site.run(random.between(20, random.pick([1_000, minuteMs])));
    }
    site.run(Math.max(0, spellEndMs - site.nowMs));
    weather.silent.clear();
  }
}
