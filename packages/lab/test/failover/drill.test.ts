import { expect, it } from 'vitest';
import { plan, type VrrpMode } from '../../src/index.ts';
import { expectDrill } from '../support/drill.ts';
import { Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';

it.each<VrrpMode>(['follow', 'lead', 'strict'])(
  '%s: raftwall drill moves the traffic there and back, measures both, and no session notices',
  async (mode) => {
    await withCluster({ mode }, async (cluster) => {
      const sessions = await Sessions.open(cluster, { sessions: 20 });
      await tablesAgree(cluster);
      const before = await cluster.waitActive();
      await sessions.mark();
      const report = await expectDrill(before, 'passed');
      const [there, back] = report.moves;
      process.stdout.write(`drill in ${mode}: ${JSON.stringify(report.moves)}\n`);
      expect(report).toMatchObject({ virtualAddress: plan.virtualLeft, returned: true });
      expect(report.remark).toBeNull();
      expect([there?.from, back?.to]).toEqual([before.id, before.id]);
      for (const move of report.moves) {
        for (const ms of [move.detectionMs, move.takeoverMs, move.firstPacketMs]) {
          expect(ms).toBeGreaterThan(0);
        }
      }
      expect(there?.interruptionMs).toBeLessThanOrEqual(there!.firstPacketMs!);
      expect(await cluster.waitActive()).toBe(before);
      await sessions.mark();
      // Both firewalls have given the addresses away while they ran; what such a one calls INVALID is told in docs/benchmarks/faults.md.
      await sessions.expectAllSurvive([]);
      await sessions.close();
    });
  },
);
