import { execFileSync } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { jumpedClock } from '../../src/faults/jumped-clock.ts';
import { type Firewall, plan, waitFor } from '../../src/index.ts';
import { Machine } from '../setup/machine.ts';
import { parseEvents } from '../support/events.ts';
import { withCluster, withMachines } from '../support/with-cluster.ts';
import { boot, expectHealthy } from './blackout.ts';

const yearSeconds = 365 * 86_400;
const soon = <T>(read: () => Promise<T>) => expect.poll(read, { interval: 500, timeout: 20_000 });
const textOn = ({ raftwall }: Firewall) => raftwall.command(['events']);
const addRule = ({ namespace }: Firewall | Machine, source: string) =>
  namespace.exec('iptables', ['-A', 'INPUT', '-s', source, '-j', 'DROP']);

it('a pulled cable names the interface, in the failover and on the member link', () =>
  withCluster({ firewalls: 2 }, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls;
    await expectHealthy(cluster);
    await cluster.topology.setLink(1, 'left', 'down');
    await soon(() => textOn(fw2)).toMatch(/fw2 took the traffic from fw1\. .*eth1 .*no carrier/);
    await soon(() => textOn(fw2)).toMatch(/problem +VRRP is in state FAULT on fw1: eth1 is down/);
    await cluster.topology.setLink(1, 'left', 'up');
    await expectHealthy(cluster);
    await cluster.topology.setLink(2, 'members', 'down');
    await sleep(2_000);
    await cluster.topology.setLink(2, 'members', 'up');
    await soon(async () => (await textOn(fw1)).match(/(?<= link +)\S.*/g)).toEqual([
      'eth1 of fw1 lost its carrier, or was set down.',
      'eth1 of fw1 came up.',
      'eth2 of fw2 lost its carrier, or was set down.',
      'eth2 of fw2 came up.',
    ]);
    console.log(await textOn(fw1));
  }));

it('a renewed CA, a last change of rules and a forced removal outlive both firewalls of a pair', () =>
  withMachines({}, async (cluster) => {
    const [fw1, fw2, blank] = [1, 2, 3].map((n) => new Machine(cluster, n));
    const vips = ['--vip', plan.virtualLeft, '--vip', plan.virtualRight];
    await fw1.raftwall('init', '--name', 'edge', ...fw1.own, ...vips);
    await fw2.raftwall('join', await fw1.token(), ...fw2.own);
    expect(cluster.holder.id).toBe('fw1');

    await fw2.systemctl('stop', 'raftwalld');
    const age = 'openssl x509 -in ca.pem -key ca.key -days 300 -out old.pem && cat old.pem >ca.pem';
    execFileSync('sh', ['-c', age], { cwd: fw2.path('var/lib/raftwall/pki'), stdio: 'pipe' });
    await fw2.systemctl('start', 'raftwalld');
    await fw2.raftwall('status', '--wait-ready', '60');
    const renewal = /The CA's certificate was renewed on fw2/;
    await soon(() => fw1.raftwall('events')).toMatch(renewal);

    await addRule(fw1, '203.0.113.9');
    await sleep(5_000);
    await cluster.firewall('fw1').powerLoss();
    const change = /fw1 +rules +The rules changed.*\n +added: -A INPUT -s 203\.0\.113\.9/;
    expect(await fw2.raftwall('events')).toMatch(change);
    await waitFor('fw1 is removed', () => fw2.raftwall('members', 'remove', 'fw1', '--force'), {
      intervalMs: 500,
    });
    await blank.raftwall('join', await fw2.token(), ...blank.own, '--id', 'fw1');
    expect((await blank.raftwall('events')).match(/203\.0\.113\.9.*DROP\n/g)).toHaveLength(1);

    await cluster.firewall('fw2').powerLoss();
    const text = await blank.raftwall('events');
    console.log(text);
    const story = [renewal, change, /fw2 took the traffic from fw1/, /fw1 was removed by force/];
    expect(text).toMatch(new RegExp(story.map(({ source }) => source).join('[^]*')));
  }));

it.each([`+${yearSeconds}`, `-${yearSeconds}`])(
  'the events of a clock that is wrong by %s s until it is set are in their place on both members',
  (offset) =>
    withCluster(
      { ...jumpedClock.cluster, firewalls: 2 },
      async (cluster) => {
        const [fw1, fw2] = cluster.firewalls;
        const setClock = (to: string): void => {
          writeFileSync(join(fw2.directory, 'clock.new'), `${to}\n`);
          renameSync(join(fw2.directory, 'clock.new'), join(fw2.directory, 'clock'));
        };
        const steps: { atMs: number; pattern: RegExp }[] = [];
        /** Resolves when fw1 shows its event. */
        const step = async (pattern: RegExp, act: () => unknown): Promise<void> => {
          steps.push({ atMs: Date.now(), pattern });
          await act();
          await soon(() => textOn(fw1)).toMatch(pattern);
        };
        const expectSteps = async ({ raftwall }: Firewall): Promise<void> => {
          const events = parseEvents(await raftwall.command(['events', '--json']));
          expect(events.filter(({ atMs }) => atMs > Date.now())).toEqual([]);
          for (const [at, { atMs, pattern }] of steps.entries()) {
            const found = events.filter((it) => pattern.test([it.message, ...it.sample].join()));
            expect(found, pattern.source).toHaveLength(1);
            expect(found[0].atMs, pattern.source).toBeGreaterThan(atMs - 1_000);
            expect(found[0].atMs, pattern.source).toBeLessThan(steps[at + 1]?.atMs ?? Date.now());
          }
        };
        await step(/added: .*203\.0\.113\.1/, () => addRule(fw2, '203.0.113.1'));
        await step(/fw2 booted/, async () => {
          await fw2.powerLoss();
          setClock(offset);
          await boot(fw2);
          await cluster.waitReady();
        });
        await step(/added: .*203\.0\.113\.2/, () => addRule(fw2, '203.0.113.2'));
        await step(/fw2 took the traffic from fw1/, () => fw1.keepalived.stop());
        await expectSteps(fw1);
        await step(/The clock of fw2 jumped/, () => setClock('+0'));
        await step(/added: .*203\.0\.113\.3/, () => addRule(fw1, '203.0.113.3'));
        for (const it of [fw1, fw2]) await expectSteps(it);
        console.log(await textOn(fw2));
        await fw2.powerLoss();
        await expectSteps(fw1);
      },
      jumpedClock.prepare,
    ),
);
