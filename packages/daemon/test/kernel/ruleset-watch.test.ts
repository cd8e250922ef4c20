import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

const dist = new URL('../../dist/', import.meta.url);
const program = `
import { RulesetWatch } from '${dist}rules/ruleset-watch.js';
import { FirewallProfile } from '${dist}health/compare/firewall-profile.js';
import { Normalizer } from '${dist}health/compare/normalizer.js';
const ruleset = new RulesetWatch();
const profile = new FirewallProfile({ ruleset, vrrp: { vips: () => null } }, () => {});
await profile.check(new Normalizer({ addresses: [], ignore: [] }), true);
const linesOf = (digest) => profile.document(digest)?.split('\\n') ?? [];
const { tables, sets, gaps } = profile.current;
const all = Object.entries({ ...tables, ...sets }).map(([name, it]) => [name, linesOf(it).flatMap(linesOf)]);
console.log(JSON.stringify({ ...Object.fromEntries(all), gaps }));`;

it('lists legacy rules and ipsets without CAP_NET_RAW', () => {
  const script = `
    ipset create guests hash:ip timeout 60
    ipset add guests 192.0.2.9
    iptables -A FORWARD -m set --match-set guests src -j ACCEPT
    iptables -t nat -A POSTROUTING -j SNAT --to 192.0.2.1
    iptables-legacy -N mine
    iptables-legacy -P FORWARD DROP
    iptables-legacy -A FORWARD ! -s 10.0.0.0/8 -i eth0 -p tcp --dport 22 -j mine
    iptables-legacy -t nat -A POSTROUTING -p udp -j SNAT --to 192.0.2.1:2000-2999
    ip6tables-legacy -t nat -A POSTROUTING -d fd00::/64 -p udp -j SNAT --to [fd00::1]:2000-2999
    exec setpriv --bounding-set=-all,+net_admin "$0" --input-type=module`;
  const output = execFileSync('unshare', ['--net', 'sh', '-efc', script, process.execPath], {
    input: program,
    encoding: 'utf8',
  });
  expect(JSON.parse(output)).toMatchObject({
    gaps: ['no tool shows the options of set in nft ip filter'],
    ipset: ['guests 192.0.2.9'],
    'nft ip filter': [expect.stringContaining('policy accept'), expect.stringContaining('set')],
    'iptables nat': ['-A POSTROUTING -j SNAT --to-source 192.0.2.1'],
    'iptables-legacy filter': [
      expect.stringMatching(
        /^-A FORWARD ! -s 10\.0\.0\.0\/8 -i eth0 -p 6 -m tcp --dport 22 #\w+ -j mine$/,
      ),
      '-P FORWARD DROP',
      '-A mine -j RETURN',
    ],
    'iptables-legacy nat': ['-A POSTROUTING -p 17 -j SNAT --to-source 192.0.2.1 PORTS'],
    'ip6tables-legacy nat': [
      expect.stringMatching(/-d fd00::\/64 -p 17 .*--to-source \[fd00::1\] PORTS$/),
    ],
  });
});

it.each([
  ['the table of the mode sync', 'true', []],
  [
    'a rule that nft cannot show',
    'iptables -A FORWARD -m recent --set',
    ['iptables-save is not installed'],
  ],
])('without iptables-save, lists %s as far as it can', (_, command, gaps) => {
  const script = `
    ip link set lo up
    ${command}
    cp /usr/sbin/nft /dev/shm/nft
    mount --bind /dev/shm /usr/sbin
    exec "$0" --input-type=module`;
  const install = `
    import { QueueRules } from '@raftwall/netlink';
    const selectors = [{ protocol: null, ports: null, isQueued: true }];
    await new QueueRules({ queueNumber: 7650, selectors }).install();`;
  const output = execFileSync(
    'unshare',
    ['--net', '--mount', 'sh', '-efc', `mount -t tmpfs none /dev/shm${script}`, process.execPath],
    { input: `${install}${program}process.exit();`, encoding: 'utf8' },
  );
  expect(JSON.parse(output).gaps).toEqual(gaps);
});
