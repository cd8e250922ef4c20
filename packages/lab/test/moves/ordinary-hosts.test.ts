import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { bySize, newSeedOr } from '../../../raft-ts/test/size.ts';
import { plan } from '../../src/index.ts';
import { mulberry32 } from '../../src/soak/schedule.ts';
import { withCluster } from '../support/with-cluster.ts';
import { guardedSite, judgedMoves, rolesOf, shell } from './guarded-site.ts';
import { openStreams, serveStreams } from './streams.ts';

const moves = Number(process.env['RAFTWALL_MOVES'] ?? bySize({ long: 8, nightly: 100 }));
const seed = newSeedOr(1);
const [odd, ...steady] = [21, 22, 23, 24].map((it) => `192.168.0.${it}`);

/** Each lasts until the returned function is called. */
const mishaps = {
  sleeps: async ({ hosts }) => {
    const change = (verb) =>
      hosts.a.exec('sh', [
        '-c',
        `iptables ${verb} INPUT -d ${odd} -j DROP; iptables ${verb} OUTPUT -s ${odd} -j DROP`,
      ]);
    await change('-I');
    return () => change('-D');
  },
  'is banned': async ({ firewalls }) => {
    const rule = `FORWARD -s ${odd} -m comment --comment hidden -j DROP`;
    const change = (verb) =>
      Promise.all(firewalls.map((it) => shell(it, `iptables ${verb} ${rule}`)));
    await change('-I');
    return () => change('-D');
  },
  closes: async (_, streams) => {
    streams.close();
    return async () => undefined;
  },
  'loses its link': async ({ topology }) => {
    const nft = (input) => topology.switch.exec('nft', ['-f', '-'], { input });
    await nft(`table bridge cut { chain ports { type filter hook prerouting priority 0;
      ip saddr ${odd} drop; ip daddr ${odd} drop; arp saddr ip ${odd} drop; arp daddr ip ${odd} drop; }; }`);
    return () => nft('delete table bridge cut');
  },
};

it(
  `${moves} moves end on the target and green, while one host does something ordinary (seed ${seed})`,
  { timeout: 60_000 * (moves + 1) },
  () =>
    withCluster(guardedSite({ rule: '-I FORWARD -p udp -j ACCEPT' }), async (cluster) => {
      const random = mulberry32(seed);
      await cluster.hosts.a.ip([odd, ...steady].map((it) => `address add ${it}/24 dev eth0`));
      await serveStreams(cluster, [plan.hostB]);
      const open = (from, kind) =>
        openStreams(cluster, { host: plan.hostB, from, count: 2, ...kind });
      const others = await Promise.all(steady.map((it) => open(it)));
      for (let move = 0; move < moves; move += 1) {
        // With the last two, the host is alone in its group.
        const kind = [{}, { protocol: 'udp' }, { bytes: 20_000 }][Math.floor(3 * random())];
        const streams = await open(odd, kind);
        const [name, mishap] = Object.entries(mishaps)[move % 4];
        const [master, target] = await rolesOf(cluster);
        // The VIPs move about 4 s after the command. Half of the mishaps are over within seconds.
        const [atMs, forMs] = [
          2_500 + 2_500 * random(),
          random() < 0.5 ? 1_000 + 4_000 * random() : null,
        ];
        const moved = master.raftwall.command(random() < 0.5 ? ['transfer', target.id] : ['drain']);
        const repair = await sleep(atMs).then(() => mishap(cluster, streams));
        await (forMs === null ? moved : sleep(forMs)).finally(repair);
        await moved;
        expect(cluster.holder, `the host ${name}`).toBe(target);
        await master.raftwall.command(['undrain']);
        streams.close();
      }
      await rolesOf(cluster);
      for (const it of others) await it.expectAllGoOn();
      const judged = (await judgedMoves(cluster.holder)).map(({ details }) => details);
      console.log(
        `second tries: ${judged.filter(({ tries }) => tries > 1).length} of ${judged.length} moves`,
      );
      expect(judged.filter(({ result }) => result !== 'passed')).toEqual([]);
    }),
);
