import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { AGREEMENT_MS, allAgree, churn, expectVerified } from '../support/churn.ts';
import { holdAddresses } from '../support/hold-addresses.ts';
import { allLoopDelays, p99Ms } from '../support/loop-delay.ts';
import { allLive, memoryIsFlat, probedEnvironment, sampleResident } from '../support/memory.ts';
import { Sessions } from '../support/sessions.ts';
import { withCluster } from '../support/with-cluster.ts';

const long = process.env['RAFTWALL_TEST_LONG'] === '1';
const PER_SECOND = 20_000;
/** Until every buffer, window and cache has had its first full load. */
const WARM_SECONDS = 10;
const SECONDS = bySize({ long: 60, nightly: 600 });
/**
 * What a daemon may hold more behind the load than before it, its garbage collected. Buffers that have once been large for a
 * backlog stay; a leak of one small object a flow (80 bytes) would be more in a minute, and one of 8 bytes in the nightly run.
 */
const LIVE_GROWTH_MEBIBYTES = 96;
/** Garbage and backlog included, whatever else the machine does. */
const RESIDENT_MEBIBYTES_MAX = 1_024;

it(`20,000 flows a second come and go for ${SECONDS} s: kernels and tables agree at the end, memory is flat`, {
  timeout: (SECONDS + 1_200) * 1000,
}, async () => {
  await withCluster({ environment: probedEnvironment }, async (cluster) => {
    const sessions = await Sessions.open(cluster, { sessions: 50 });
    const holder = cluster.holder!;
    await holdAddresses(cluster);
    const load = { perSecond: PER_SECOND, lifeMs: 200 };
    await churn(holder, { ...load, seconds: WARM_SECONDS });
    await allAgree(cluster, AGREEMENT_MS);
    const before = await allLive(cluster);
    const delays = await allLoopDelays(cluster);
    await sessions.mark();
    const running = churn(holder, { ...load, seconds: SECONDS });
    const samples = await sampleResident(cluster, running);
    expect((await running).made).toBe(PER_SECOND * SECONDS);
    const delaysAfter = await allLoopDelays(cluster);
    await allAgree(cluster, AGREEMENT_MS);
    await expectVerified(cluster);
    await memoryIsFlat(cluster, before, LIVE_GROWTH_MEBIBYTES);
    for (const [at, { id }] of cluster.firewalls.entries()) {
      const resident = Math.max(...samples.map((row) => row[at]!));
      cluster.timeline.note(
        `${id}: resident ${Math.round(resident)} MiB at most, ` +
          `main loop at most ${p99Ms(delays[at]!, delaysAfter[at]!)} ms late in 99 %`,
      );
      expect(resident, `resident memory of ${id}`).toBeLessThan(RESIDENT_MEBIBYTES_MAX);
    }
    if (long || process.env['RAFTWALL_TEST_FIGURES'] === '1') console.info(`${cluster.timeline}`);
    expect(cluster.holder).toBe(holder);
    await sessions.expectAllSurvive();
    await sessions.close();
  });
});
