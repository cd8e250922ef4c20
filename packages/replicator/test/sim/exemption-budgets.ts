import type { SwarmTally } from 'raft-ts/testing';
import { type Exemption, exemptions } from '../../sim/exemptions.ts';

/** No change of raftwall could save these connections, so their rule in `sim/promise.ts` is the whole check. */
const unlimited: readonly Exemption[] = ['lost: mode none', 'lost: no event'];

/** The percentage of the seeds of `seed-counts.ts` that may use an exemption. Lower a figure when a change allows it. */
const percents: Partial<Record<Exemption, number>> = {
  'lost: kernel gone': 0.2,
  'lost: kernel gone, two faults': 0.2,
  'lost: NAT port': 0.2,
  'lost: late daemon': 0.25,
  'lost: masquerade': 1.45,
  'lost: mode delayed': 0.5,
  'lost: no port ranges': 0.4,
  'lost: reused tuple': 0.45,
  'delayed: fault': 4.6,
  'returned: missed close': 4.3,
  'returned: restart': 0.4,
  'returned: snapshot': 0.7,
  'returned: split brain': 0.2,
};
/** For those that are not listed. */
const rarePercent = 0.1;

/** Those that more seeds use than chance explains: four standard deviations. */
export function grownExemptions({
  seeds,
  seedsWith,
}: Pick<SwarmTally, 'seeds' | 'seedsWith'>): string[] {
  const limited = (Object.keys(exemptions) as Exemption[]).filter((it) => !unlimited.includes(it));
  return limited.flatMap((name) => {
    const expected = (seeds * (percents[name] ?? rarePercent)) / 100;
    const limit = Math.ceil(expected + 4 * Math.sqrt(expected));
    const count = seedsWith[name] ?? 0;
    return count > limit ? `${name}: ${count} seeds, at most ${limit}` : [];
  });
}
