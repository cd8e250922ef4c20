import { appendFileSync, cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { slowdown } from '../../../daemon/test/support/slowdown.ts';
import { plan } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';

const RULES = `table inet portal {
  set paid { type ipv4_addr; flags timeout; }
  set resolved { type ipv4_addr; timeout 1h; }
  set seen { type ipv4_addr; flags dynamic; timeout 1h; }
  chain gate {
    type filter hook forward priority -5
    iifname eth1 ip saddr @paid ip daddr @resolved add @seen { ip saddr } accept
    iifname eth1 drop
  }
}`;
const sets = [
  ...['paid', 'resolved', 'seen'].map((it) => ({ nft: `inet portal ${it}` })),
  { nft: 'inet f2b-table addr-set-web' },
  { ipset: 'f2b-mail' },
];
const guests = { web: '192.168.0.61', mail: '192.168.0.62', welcome: '192.168.0.63' };
const soon = (read) =>
  expect.poll(read, { timeout: 30_000 * slowdown, interval: 200 * slowdown ** 2 });
const sh = ({ namespace }, script) => namespace.exec('sh', ['-ec', script]);
const elements = (firewall) =>
  sh(firewall, 'nft list table inet portal; nft list table inet f2b-table; ipset save');

async function startFail2ban(firewall) {
  const at = (name) => join(firewall.directory, 'fail2ban', name);
  cpSync('/etc/fail2ban', at(''), { recursive: true });
  rmSync(at('jail.d'), { recursive: true });
  writeFileSync(at('service.log'), '');
  writeFileSync(
    at('fail2ban.local'),
    `[DEFAULT]\nlogtarget = ${at('log')}\nsocket = ${at('sock')}\npidfile = ${at('pid')}\ndbfile = None\nallowipv6 = yes\n`,
  );
  const jail = (
    name,
    action,
  ) => `[${name}]\nenabled = true\nfilter =\nfailregex = ${name} refused <ADDR>\ndatepattern = {NONE}\nlogpath = ${at('service.log')}
backend = polling\nmaxretry = 1\nbantime = 3600\naction = ${action}, type=allports, actionstart_on_demand=false]\n`;
  writeFileSync(
    at('jail.conf'),
    jail('web', 'nftables[chain_hook=forward') +
      jail('mail', "iptables-ipset[chain=FORWARD, ipsettime='<timeout-bantime>'"),
  );
  const server = firewall.namespace.spawn('fail2ban-server', ['-c', at(''), '-xf', 'start'], {
    stdio: 'ignore',
  });
  await soon(() => elements(firewall)).toMatch(/addr6-set-web.*f2b-mail6/s);
  return { server, log: (line) => appendFileSync(at('service.log'), `${line}\n`) };
}

/** dnsmasq adds only the answers of another server. */
async function resolve({ namespace }) {
  const common = [
    '-k',
    '-C',
    '/dev/null',
    '-R',
    '-h',
    '-u',
    'root',
    '--pid-file=',
    '-z',
    '-a',
    '127.0.0.1',
  ];
  namespace.spawn('dnsmasq', [...common, '-p', '5300', `--address=/shop.test/${plan.hostB}`]);
  namespace.spawn('dnsmasq', [
    ...common,
    '--server=127.0.0.1#5300',
    '--nftset=/shop.test/4#inet#portal#resolved',
  ]);
  const query =
    "dns.setServers(['127.0.0.1']); dns.resolve4('shop.test', (_, it) => console.log(it))";
  await soon(() => namespace.exec(process.execPath, ['-e', query])).toContain(plan.hostB);
}

async function admitted({ hostA }) {
  const script = `for (const [name, localAddress] of Object.entries(${JSON.stringify(guests)})) {
    const it = net.connect({ host: '${plan.hostB}', port: ${plan.arrivalsPort}, localAddress, timeout: ${1500 * slowdown} }, () => { console.log(name); it.destroy(); });
    it.on('error', () => {}).on('timeout', () => it.destroy());
  }`;
  return (await hostA.exec(process.execPath, ['-e', script])).trim().split('\n').sort();
}

/** The kernel's own count, between two readings of the clock. */
async function expectExpiry(firewall, { fromMs, untilMs }) {
  const beforeMs = Date.now();
  const [, minutes, seconds = 0, ms = 0] =
    /10.9.9.9 timeout 1h expires (\d+)m(?:(\d+)s)?(?:(\d+)ms)?/.exec(
      await sh(firewall, 'nft list set inet portal paid'),
    );
  const passedMs = 3_600_000 - minutes * 60_000 - seconds * 1000 - ms;
  expect(Date.now() - passedMs).toBeGreaterThan(fromMs - 2_000);
  expect(beforeMs - passedMs).toBeLessThan(untilMs + 2_000);
}

const options = {
  sections: { sets },
  // An emulated CPU can carry only a pair.
  ...(slowdown > 1 && { firewalls: 2, timing: 'slow', checksLiveness: false }),
  replicationModes: { default: 'sync', syncDeadlineMs: 200 * slowdown ** 2 },
  rules: { extra: [`-t nat -A POSTROUTING -s 192.168.0.48/28 -j SNAT --to ${plan.virtualRight}`] },
};

it(
  'after a power loss, the clients of a portal and of dnsmasq go on, the bans of fail2ban hold, and elements keep their time',
  () =>
    withMachines(options, async (cluster) => {
      const { topology, firewalls } = cluster;
      const [fw1, fw2, fw3] = firewalls;
      const prepare = (it) => sh(it, `nft '${RULES}'`).then(() => startFail2ban(it));
      const bans = await Promise.all(firewalls.map(prepare));
      await topology.hostA.ip(Object.values(guests).map((it) => `address add ${it}/24 dev eth0`));
      await cluster.start(60 * slowdown);
      const fromMs = Date.now();
      await sh(
        fw1,
        `nft add element inet portal paid '{ ${[plan.hostA, ...Object.values(guests)]}, 10.9.9.9 timeout 1h, 10.8.8.8 }'`,
      );
      const added = { fromMs, untilMs: Date.now() };
      await resolve(fw1);
      const arrivals = await cluster.keepOpening({ perSecond: 20 / slowdown ** 2 });
      expect(await admitted(topology)).toEqual(['mail', 'web', 'welcome']);
      for (const name of ['web', 'mail']) bans[0].log(`${name} refused ${guests[name]}`);
      const complete =
        /set seen [^}]*192.168.0.3 .*addr-set-web [^}]*0\.61.*add f2b-mail 192.168.0.62 timeout 3/s;
      for (const it of firewalls) await soon(() => elements(it)).toMatch(complete);
      const saved = await sh(fw1, 'nft list table inet portal');

      await fw1.powerLoss();
      await cluster.waitTakeover(fw1);
      expect((await arrivals.settle(15_000 * slowdown)).dead).toEqual([]);
      expect(await admitted(topology)).toEqual(['welcome']);
      await sh(firewalls.at(-1), "nft delete element inet portal paid '{ 10.8.8.8 }'");
      await fw1.powerOn();
      await sh(fw1, `nft '${saved}'`);
      fw1.startRaftwall();
      await soon(() => fw1.raftwall.status()).toMatchObject({
        notReadyReason: 'the set nft inet f2b-table addr-set-web does not exist',
      });
      await expect(fw2.raftwall.command(['verify'])).rejects.toThrow();
      const { server } = await startFail2ban(fw1);
      await fw1.raftwall.waitReady(60 * slowdown);
      for (const it of firewalls) {
        expect(await elements(it)).toMatch(complete);
        await soon(() => elements(it)).not.toContain('10.8.8.8');
        await expectExpiry(it, added);
      }
      expect(await fw2.raftwall.command(['verify'])).toContain(
        'fw1 set ipset f2b-mail: ok (elements: 1)',
      );
      // An emulated CPU is too slow for the time that a flush is held.
      if (slowdown > 1) return;

      server.kill('SIGTERM');
      await soon(() => fw2.raftwall.command(['status'])).toContain(
        'On fw1, the set ipset f2b-mail does not exist',
      );
      await Promise.all([fw1.stopDaemon(), fw2.powerLoss(), fw3.powerLoss()]);
      await fw1.powerLoss();
      await Promise.all(firewalls.map((it) => it.powerOn().then(() => prepare(it))));
      await cluster.start();
      for (const it of firewalls) {
        await soon(() => elements(it)).toMatch(complete);
        await expectExpiry(it, added);
      }
    }),
  300_000 * slowdown,
);
