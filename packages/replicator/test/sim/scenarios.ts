import type { SwarmTally } from 'raft-ts/testing';
import { testSize } from '../../../raft-ts/test/size.ts';
import { matrixFaults, otherFaults } from '../../sim/dist/sim/faults.js';
import { operations } from '../../sim/dist/sim/operations.js';
import { disturbances, oneSidedFaults } from '../../sim/dist/sim/paths/path-faults.js';
import { rankFaults } from '../../sim/dist/sim/rank-faults.js';
import { lastingFaults } from '../../sim/dist/sim/verdict/lasting-faults.js';
import { healthySites, hiddenFaults } from '../../sim/moves/move-simulation.ts';
import { changeWeights } from '../../sim/verdict/planned-work.ts';

/** One for each check of the site `verdict`: it has applied. */
export const verdictChecks = [
  'sessions survived a power loss',
  'planned change without an error',
  'fault shown in 10 s',
];

/** The few seeds of the gate cannot have them all. */
const verdictCases = [
  ...Object.keys({ ...lastingFaults, ...changeWeights }),
  ...['at rest', 'during planned work', 'after planned work'].map((it) => `fault ${it}`),
  ...['during planned work', 'after planned work', 'during a fault', 'after a repair'].map(
    (it) => `power loss ${it}`,
  ),
  'mode follow',
  'mode lead',
  'mode strict',
  '2 firewalls',
  '3 firewalls',
  'witness',
];

/** To meet each of them takes over a hundred seeds, which is too many for the gate. */
const asyncCases = [
  ...Object.keys({ ...matrixFaults, ...otherFaults, ...rankFaults, ...operations }),
  'returned: missed close',
];

/** By kind of site: what has to occur in its seeds. */
const scenarios: Readonly<Record<string, readonly string[]>> = {
  async: [
    ...(testSize === 'gate' ? [] : asyncCases),
    'mode follow',
    'mode lead',
    'mode strict',
    'two groups',
    'witness',
    'overlapping faults',
    'snapshot installed',
    'preemption',
  ],
  'async-pair': ['pair', 'declared gone', 'changed link', 'fast adverts', 'overlapping faults'],
  'async-reuse': ['reused tuples'],
  'async-mixed': ['reused UDP tuples', 'lossy modes', 'stray entry'],
  'async-long-faults': ['long faults'],
  'async-blackout': [
    '1 members',
    '2 members',
    '3 members',
    'open and ended connections',
    'stale disk',
    'clock behind',
    'long outage',
  ],
  ended:
    testSize === 'gate'
      ? ['lone-master']
      : ['lone power cut', 'lone power cut, both boot', 'peer away for days'],
  sync: [
    'reply held for the kernels',
    'reply held until the commit',
    'reply released unprotected',
    'established connection is half open',
  ],
  routed: ['asymmetric paths', 'symmetric paths', 'no VRRP', 'mode follow', 'power-loss'],
  'routed-steered': [
    'overlapping faults',
    'cut-data-link',
    'reloaded-ruleset',
    'lost-quorum',
    'drain',
  ],
  'routed-blackout': ['blackout'],
  paths: [
    ...Object.keys({ ...disturbances, ...oneSidedFaults }),
    ...['follow', 'lead', 'strict', null].map((it) => `mode ${it}`),
    'power loss',
    'killed daemon',
    'frozen daemon',
  ],
  moves: [
    ...Object.keys(hiddenFaults),
    ...healthySites,
    ...['transfer', 'drain', 'failback', 'other rules', 'sessions survived a power loss'],
    ...['overlapping commands', 'restart', 'change of the rules', 'stop with other rules'],
    ...['few sessions', 'only UDP', 'second try'],
    ...['follow', 'lead', 'strict'].map((it) => `mode ${it}`),
  ],
  verdict: testSize === 'gate' ? verdictChecks : [...verdictChecks, ...verdictCases],
};

/** The rarest occur in about one seed of a hundred. */
const shareMin = 0.005;

export function missingScenarios(site: string, { seeds, seedsWith }: SwarmTally): string[] {
  return (scenarios[site] ?? []).filter((name) => (seedsWith[name] ?? 0) < shareMin * seeds);
}
