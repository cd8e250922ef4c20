import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { jumpedClock } from '../../src/faults/jumped-clock.ts';
import { applyRuleset } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';
import { boot, cutPower } from './blackout.ts';

it('the restore waits for a clock that NTP sets late, and for late rules', () =>
  withCluster(
    { ...jumpedClock.cluster, firewalls: 1 },
    async (cluster) => {
      const [fw1] = cluster.firewalls;
      const traffic = await cluster.openSessions({ sessions: 10 });
      await sleep(2_000);
      await cutPower(cluster);
      const setClock = (offset) => writeFileSync(join(fw1.directory, 'clock'), `${offset}\n`);
      const log = () => readFileSync(join(fw1.directory, 'run/raftwalld.log'), 'utf8');
      setClock('-3600');
      const booted = boot(fw1, ({ namespace }) => namespace.exec('nft', ['flush ruleset']));
      await expect.poll(log).toContain('The restore waits: the clock');
      setClock('+0');
      await expect.poll(log).toMatch(/The restore waits: .*load the firewall's rules/);
      expect(log()).not.toContain('restored from disk');
      await applyRuleset(fw1.namespace, {});
      expect((await booted).restore).toMatchObject({ outcome: 'restored', flows: 10 });
      await traffic.assertSurvival(60_000);
    },
    jumpedClock.prepare,
  ));
