import { exemptions } from '../../sim/exemptions.ts';
import {
  hasLongFaults,
  isInLastTenth,
  isMixed,
  isReusing,
  siteKindOf,
} from '../../sim/site-plan.ts';

/** By kind of site: the percentage of seeds that use each exemption. Lower a figure when a change allows it. */
const percents = {
  async: {
    'lost: new': 6.7,
    'lost: table emptied': 0.2,
    'returned: missed close': 5.3,
    'returned: split brain': 0.15,
    'returned: snapshot': 0.8,
    'returned: restart': 0.3,
  },
  sync: {
    'lost: new': 3.5,
    'returned: restart': 0.2,
    'lost: NAT port': 0.2,
    'returned: missed close': 2.5,
    'returned: snapshot': 0.2,
  },
  routed: {
    'lost: new': 1,
    'lost: keepalive': 53,
    'lost: NAT port': 4.6,
    'lost: table emptied': 0.2,
    'delayed: fault': 16,
  },
  hasty: {
    'lost: new': 2.6,
    'lost: keepalive': 53,
    'lost: NAT port': 5.5,
    'lost: table emptied': 0.2,
    'delayed: fault': 26,
    'lost: generation': 1,
  },
};
/** In the last tenth of the seeds. A steering owner keeps its traffic without the member link. A pair forgets the active node when it removes a member. */
const pairs = {
  'lost: new': 6.7,
  'returned: restart': 2,
  'returned: snapshot': 2,
  'returned: two faults': 0.3,
  'returned: missed close': 6.3,
};
const lastTenth = {
  async: pairs,
  sync: pairs,
  routed: { 'lost: new': 3 },
  hasty: { 'lost: new': 4 },
};
/** Clients of VIPs that reuse tuples. They open five times as many connections in a seed. */
const reusing = {
  'lost: new': 13,
  'lost: table emptied': 0.6,
  'returned: missed close': 13,
  'returned: split brain': 1,
  'returned: snapshot': 2.2,
  'returned: restart': 1.4,
  'returned: two faults': 0.6,
};
/** Half of those sites have clients in the modes `none` and `delayed`. */
const mixed = { 'lost: mode': 23 };
/** More connections open and close during a long fault. */
const longWithVips = {
  'returned: missed close': 11,
  'returned: snapshot': 1.5,
  'returned: split brain': 0.6,
  'returned: restart': 0.4,
  'returned: two faults': 0.3,
  'lost: table emptied': 0.3,
};
const longRouted = {
  'lost: new': 2.6,
  'lost: NAT port': 18,
  'lost: table emptied': 0.6,
  'lost: generation': 1,
  'delayed: fault': 43,
};
const longFaults = {
  async: longWithVips,
  sync: longWithVips,
  routed: longRouted,
  hasty: longRouted,
};
/** For those that are not listed. */
const rarePercent = 0.1;

/** Those that more seeds use than chance explains: four standard deviations. */
export function grownExemptions(firstSeed: number, { seeds, seedsWith }): string[] {
  const [kind, ends] = [siteKindOf(firstSeed), [firstSeed, firstSeed + seeds - 1]];
  const shares = {
    ...percents[kind],
    ...(ends.some(isInLastTenth) && lastTenth[kind]),
    ...(ends.some(isReusing) && reusing),
    ...(ends.some(isMixed) && mixed),
    ...(ends.some(hasLongFaults) && longFaults[kind]),
  };
  return Object.keys(exemptions).flatMap((name) => {
    const expected = (seeds * (shares[name] ?? rarePercent)) / 100;
    const limit = Math.ceil(expected + 4 * Math.sqrt(expected));
    return seedsWith[name] > limit ? `${name}: ${seedsWith[name]} seeds, at most ${limit}` : [];
  });
}
