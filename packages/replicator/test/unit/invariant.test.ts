import { spawnSync } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { invariant, onBrokenInvariant } from '../../src/base/invariant.ts';
import { Pending } from '../../src/replication/data-thread/records/pending.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

it('a broken invariant fails a program that has no handler, even if the caller catches errors', () => {
  const module = new URL('../../dist/base/invariant.js', import.meta.url);
  const script = `import { invariant } from '${module}'; try { invariant(false, 'the rule'); } catch {}`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script]);
  expect(String(stderr)).toContain('broken invariant: the rule');
  expect(status).toBe(1);
});

it('with a handler, the caller goes on, and one report a minute is made', () => {
  let nowMs = 0;
  const reports = [];
  onTestFinished(onBrokenInvariant({ nowMs: () => nowMs }, ({ message }) => reports.push(message)));
  const record = new Pending(1, 0, 0, 64);
  record.notePhase(7);

  record.notePhase(3);
  nowMs = 59_000;
  invariant(false, 'the second');
  nowMs = 60_000;
  invariant(true, 'the third');
  invariant(false, 'the fourth');

  expect(reports).toEqual([
    'broken invariant: a connection never goes back within its generation',
    'broken invariant: the fourth',
  ]);
});

it('the resync after a broken invariant repairs a kernel at once', async () => {
  const cluster = await activeCluster();
  const standby = cluster.node('fw2');
  onTestFinished(onBrokenInvariant(cluster.clock, (it) => standby.replicator.recoverFrom(it)));
  cluster.node('fw1').kernel.born(flowOf());
  await cluster.clock.advance(5_000);
  standby.kernel.vanished(flowOf());
  await cluster.clock.advance(500);
  expect(standby.kernel.get(flowOf())).toBeUndefined();

  invariant(false, 'the rule');
  await cluster.clock.advance(500);

  expect(standby.kernel.get(flowOf())).toBeDefined();
});
