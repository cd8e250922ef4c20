import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { daemonLogs } from '../../src/daemon-logs.ts';
import { withDescribedCluster } from './described-cluster.ts';
import { readSites } from './description.ts';
import { boot, SiteChecks } from './site-checks.ts';

it.for(readSites().map((site) => [site.name, site] as const))(
  'site %s',
  async ([, site], { annotate }) => {
    await withDescribedCluster(site, async (cluster, state) => {
      const running = new SiteChecks(cluster, state);
      await running.start();
      await running.expectSessions();
      await running.expectChecksTellTheTruth(await running.settled());

      const arrivals = await running.keepOpening();
      if (site.event === 'restart-daemons') {
        await running.restartDaemons(await running.settled());
        await running.expectSessions();
      }
      const first = await running.settled();
      const second = cluster.firewalls.find((firewall) => firewall !== first)!;
      // A transfer from a firewall with a higher priority is refused.
      const isEven = new Set(site.priorities).size === 1;
      await first.raftwall.command(isEven ? ['transfer', second.id] : ['drain']);
      await running.expectSessions();
      if (isEven) {
        await running.settled(second);
        await second.raftwall.command(['transfer', first.id]);
      } else await first.raftwall.command(['undrain']);
      await running.settled(first);
      await running.expectSessions();
      await running.expectIdleTimeouts(first);
      await running.expectSessions();

      const fromMs = Date.now();
      await first.powerLoss();
      const crash = { fromMs, toMs: Date.now() };
      await running.settled();
      await running.expectSessions();

      await boot(first);
      await (await running.settled()).raftwall.command(['transfer', first.id]);
      await running.settled(first);
      await running.expectSessions();
      const report = await arrivals.settle();
      await annotate(
        `new connections: ${report.dead.length} of ${report.established} dead, ${report.neverOpened} never opened`,
      );
      const logs = daemonLogs(cluster.directory).map((file) => readFileSync(file, 'utf8'));
      running.expectArrivals(report, crash, logs.join(''));
      expect(logs.join('').match(/.*(path-failed|Could not check the interfaces).*/g)).toBeNull();
      if (running.losesSessions) await running.expectVerified(first);
      else await running.expectChecksTellTheTruth(first);
    });
  },
);
