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
    'lost: kernel gone': 0.2,
    'lost: NAT port': 0.2,
    'lost: masquerade': 1.8,
    'lost: reused tuple': 0.4,
    'lost: late daemon': 0.3,
    'returned: missed close': 5.3,
    'returned: split brain': 0.15,
    'returned: snapshot': 0.8,
    'returned: restart': 0.3,
  },
  sync: {
    'lost: kernel gone': 0.2,
    'lost: masquerade': 0.7,
    'lost: reused tuple': 0.2,
    'lost: late daemon': 0.3,
    'returned: restart': 0.2,
    'lost: NAT port': 0.2,
    'returned: missed close': 2.5,
    'returned: snapshot': 0.2,
  },
  routed: {
    'lost: kernel gone': 0.2,
    'lost: no port ranges': 1.5,
    'lost: reused tuple': 0.4,
    'lost: two faults': 0.4,
    'lost: keepalive': 0.2,
    'lost: NAT port': 0.3,
    'delayed: fault': 16,
  },
  hasty: {
    'lost: kernel gone': 0.2,
    'lost: reused tuple': 0.5,
    'lost: keepalive': 0.2,
    'lost: NAT port': 0.2,
    'delayed: fault': 26,
  },
};
/** In the last tenth of the seeds. A steering owner keeps its traffic without the member link. A pair forgets the active node when it removes a member. */
const pairs = {
  'lost: kernel gone': 0.2,
  'lost: masquerade': 2.5,
  'returned: restart': 2,
  'returned: snapshot': 2,
  'returned: two faults': 0.3,
  'returned: missed close': 6.3,
};
const lastTenth = {
  async: pairs,
  sync: pairs,
  routed: { 'lost: kernel gone': 0.2 },
  hasty: { 'lost: kernel gone': 0.2 },
};
/** Clients of VIPs that reuse tuples. They open five times as many connections in a seed. */
const reusing = {
  'lost: kernel gone': 0.2,
  'lost: masquerade': 5,
  'lost: reused tuple': 1.2,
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
  'lost: masquerade': 2,
  'lost: timed out': 0.7,
  'lost: NAT port': 0.4,
  'lost: late daemon': 1,
  'returned: missed close': 11,
  'returned: snapshot': 1.5,
  'returned: split brain': 0.6,
  'returned: restart': 0.4,
  'returned: two faults': 0.3,
};
const longRouted = {
  'lost: no port ranges': 9,
  'lost: reused tuple': 1.7,
  'lost: timed out': 1.7,
  'lost: NAT port': 1.2,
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
    'lost: no event': 100,
    'lost: kernel gone, two faults': 0.2,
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
