import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { retransmissions, trafficOf } from '../support/many-hosts.ts';
import { ipv4, ipv6, servers, withSteeredSite } from './steered-site.ts';

const requests = bySize({ long: 2_000, nightly: 10_000 });
const inUrl = (host) => (host.includes(':') ? `[${host}]` : host);
const run = (host, line, options?) =>
  host.exec(line.split(' ')[0], line.split(' ').slice(1), options);
const some = [...ipv4.slice(0, 10), ...ipv6.slice(0, 5)];

async function expectFiles({ cluster, hosts: { a, b } }) {
  const root = mkdtempSync(join(tmpdir(), 'raftwall-files-'));
  const content = 'x'.repeat(3_000);
  cluster.onRemove(() => rmSync(root, { recursive: true }));
  chmodSync(root, 0o755);
  writeFileSync(join(root, 'file'), content, { mode: 0o644 });
  const settings = [
    'listen=NO',
    'listen_ipv6=YES',
    'anonymous_enable=YES',
    'seccomp_sandbox=NO',
    'isolate_network=NO',
  ];
  writeFileSync(
    join(root, 'conf'),
    [...settings, `anon_root=${root}`, `secure_chroot_dir=${root}`, ''].join('\n'),
  );
  b.spawn('vsftpd', [join(root, 'conf')]);
  b.spawn('dnsmasq', ['-d', '-C/dev/null', '--port=0', '--enable-tftp', `--tftp-root=${root}`], {
    stdio: 'ignore',
  });
  await expect.poll(() => run(b, 'ss -Hlntu')).toMatch(/:69 .*:21 /s);
  for (const host of some) {
    for (const way of ['ftp', '--ftp-port - ftp', 'tftp'])
      expect(await run(a, `curl -sS --noproxy * -m 4 ${way}://${inUrl(host)}/file`), way).toBe(
        content,
      );
  }
}

/** The outside router's errors come from another address than the flow's. */
async function expectIcmp({ cluster, hosts: { a, b } }) {
  const { hostA, hostB } = cluster.topology;
  for (const host of [b, hostA, hostB, ...cluster.firewalls.map((it) => it.namespace)])
    await host.sysctl({ 'net.ipv4.icmp_ratemask': 0, 'net.ipv6.icmp.ratelimit': 0 });
  for (const host of some) {
    const hops = (await run(a, `traceroute -n -q 2 -N 1 -w 2 -m 6 ${host}`))
      .trim()
      .split('\n')
      .slice(1);
    expect(hops).toEqual([
      ...Array(3).fill(expect.not.stringContaining('*')),
      expect.stringContaining(host),
    ]);
    expect(await run(a, `ping -c 1 -W 2 -s 4000 ${host}`)).toContain('1 received');
  }
}

async function expectDnat({ hosts: { a, b } }) {
  await trafficOf(a)('serve', []);
  for (const source of ipv4)
    expect(
      await run(
        b,
        `curl -sS --noproxy * -m 4 -w %{http_code} --interface ${source} http://10.1.255.2/`,
      ),
    ).toBe('200');
}

async function expectHarmlessFlood({ cluster, hosts }, client) {
  const sessions = () =>
    ['inside', 'outside'].map((it) =>
      readFileSync(join(cluster.directory, it, 'bird.log'), 'utf8'),
    );
  const before = sessions();
  // One slow core cannot send and forward the whole flood.
  const halfFlood = () => trafficOf(hosts.b)('flood', ipv4, '10.1.0.9', 26_000, 260_000);
  const [lost, firstRate, secondRate] = await Promise.all([
    client('query', servers, 50, 500),
    halfFlood(),
    halfFlood(),
  ]);
  expect([lost, sessions()]).toEqual([0, before]);
  expect(firstRate + secondRate).toBeGreaterThanOrEqual(50_000);
}

it.each([
  { firewalls: 3, snat: true },
  { firewalls: 5, snat: true },
  { firewalls: 3, snat: false },
  { firewalls: 5, snat: false },
])(
  'P7 to P9 $firewalls firewalls, SNAT $snat: real clients work as through one firewall',
  (options) =>
    withSteeredSite(options, async (site, client) => {
      const { cluster, hosts } = site;
      const revision = async () => (await cluster.firewalls[0].raftwall.status()).steering.revision;
      const first = await revision();
      const input = Array.from(
        { length: requests },
        (_, at) => `url = http://${inUrl(servers[at % servers.length])}/\n`,
      ).join('');
      const curl = 'curl -s --noproxy * -m 3 --rate 83/s -H Connection:close -w %{http_code}, -K -';
      const [codes] = await Promise.all([
        run(hosts.a, curl, { input, timeoutMs: 200_000 }),
        expectIcmp(site)
          .then(() => expectFiles(site))
          .then(() => expectDnat(site)),
      ]);
      expect(codes.match(/200,/g)).toHaveLength(requests);
      const before = await retransmissions(hosts.a, hosts.b);
      expect(await client('connect', servers, 1_000, 10_000)).toBe(0);
      expect(await retransmissions(hosts.a, hosts.b)).toBe(before);
      await expectHarmlessFlood(site, client);
      expect(await revision()).toBe(first);
      expect(
        readFileSync(join(cluster.directory, 'fw1/run/raftwalld.log'), 'utf8').match(
          /.*flows-incomplete.*/,
        ),
      ).toBeNull();
    }),
);
