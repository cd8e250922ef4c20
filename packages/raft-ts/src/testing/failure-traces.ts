import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SwarmFailure } from './swarm-tally.ts';

/** Writes the trace of each failure to `traces/NAME-SEED.txt` among the test reports. @returns a line for each */
export function saveTraces(name: string, failures: readonly SwarmFailure[]): string[] {
  const directory = join(process.env['RAFTWALL_TEST_REPORTS'] ?? 'test-reports', 'traces');
  return failures.map(({ seed, message, trace = [] }) => {
    const file = join(directory, `${name}-${seed}.txt`);
    mkdirSync(directory, { recursive: true });
    writeFileSync(file, [...trace, message, ''].join('\n'));
    return `${name} seed ${seed} fails: ${message} (trace: ${file})`;
  });
}
