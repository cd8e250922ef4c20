import type { DrillReport } from '@raftwall/replicator';
import { expect } from 'vitest';
import { CommandFailedError } from '../../src/errors.ts';
import type { Firewall } from '../../src/index.ts';

type Drilled = Required<DrillReport> & { readonly exitCode: number | null };

/** Runs `raftwall drill`, and checks its result, its exit code, and that the traffic is back. */
export async function expectDrill(
  { raftwall }: Firewall,
  result: Drilled['traffic']['result'],
  ...words: readonly string[]
): Promise<Drilled> {
  const { stdout, exitCode } = await raftwall.command(['drill', '--json', ...words]).then(
    (stdout) => ({ stdout, exitCode: 0 }),
    (error) => {
      if (error instanceof CommandFailedError && error.stdout !== '') return error;
      throw error;
    },
  );
  const report = { ...JSON.parse(stdout), exitCode };
  expect(report, stdout).toMatchObject({
    traffic: { result },
    exitCode: result === 'failed' ? 1 : 0,
    returned: true,
  });
  process.stdout.write(`drill ${result}: ${report.traffic.message}\n`);
  return report;
}
