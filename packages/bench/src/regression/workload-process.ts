import { median } from '../report/statistics.ts';
import { referenceNs } from './reference.ts';
import { type Workload, workloads } from './workloads.ts';

const warmUpRounds = 2;
const rounds = 11;

/** Median of its cost in steps of the reference, which is measured before and after each round of it. */
function ratioOf({ bound, run }: Workload): number {
  const ratios: number[] = [];
  for (let round = 0; round < warmUpRounds + rounds; round += 1) {
    const before = referenceNs(bound);
    const ns = run();
    const ratio = (2 * ns) / (before + referenceNs(bound));
    // The first ones are the compiler's.
    if (round >= warmUpRounds) ratios.push(ratio);
  }
  return median(ratios);
}

const name = process.argv[2] ?? '';
const make = workloads.get(name);
if (make === undefined) throw new Error(`there is no workload '${name}'`);
const workload = make();
const ratio = ratioOf(workload);
process.send!(ratio, () => process.exit());
