import { ConntrackdSide } from './conntrackd-side.ts';
import { RaftwallSide } from './raftwall-side.ts';
import type { Side } from './side.ts';

/** What is compared, and the titles of the sides. */
export const sideTitles = Object.freeze({
  raftwall: 'raftwall, 3 nodes',
  ftfw: 'conntrackd FT-FW, 2 nodes, external cache',
  ftfwInKernel: 'conntrackd FT-FW, 2 nodes, DisableExternalCache',
  notrack: 'conntrackd NOTRACK by multicast, 3 nodes, DisableExternalCache',
});

export type SideName = keyof typeof sideTitles;

/** Of the largest side. */
export const firewallsMax = 3;

export const starts: Readonly<Record<SideName, () => Promise<Side>>> = {
  raftwall: () => RaftwallSide.start(),
  ftfw: () => ConntrackdSide.start({ mode: 'ftfw', disableExternalCache: false, firewalls: 2 }),
  ftfwInKernel: () =>
    ConntrackdSide.start({ mode: 'ftfw', disableExternalCache: true, firewalls: 2 }),
  notrack: () =>
    ConntrackdSide.start({ mode: 'notrack', disableExternalCache: true, firewalls: 3 }),
};

/** Each side in a lab of its own, one after the other; `round` turns the order, so that none is always first. */
export async function measureRound<Result>(
  names: readonly SideName[],
  round: number,
  measure: (side: Side) => Promise<Result>,
): Promise<Partial<Record<SideName, Result>>> {
  const results: Partial<Record<SideName, Result>> = {};
  for (let turn = 0; turn < names.length; turn += 1) {
    const name = names[(turn + round) % names.length]!;
    console.error(`  ${sideTitles[name]}`);
    const side = await starts[name]();
    try {
      results[name] = await measure(side);
      console.error(`    ${JSON.stringify(results[name])}`);
    } finally {
      side.remove();
    }
  }
  return results;
}
