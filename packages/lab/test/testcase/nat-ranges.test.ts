import { expect } from 'vitest';
import { type Cluster, type Firewall, firewallAddresses, plan } from '../../src/index.ts';
import { diagnose, troubles } from '../support/doctor.ts';
import { ProtocolFlows } from '../support/protocol-flows.ts';
import { sharedCluster } from '../support/with-cluster.ts';

const fromInside = ['-A FORWARD -i eth1 -j ACCEPT'];
const scenario = sharedCluster({
  firewalls: 2,
  witness: true,
  replicationModes: { asymmetric: true },
  rules: { ipv6: true, extra: fromInside, extra6: fromInside },
});

const sources = ['--source', '192.168.0.0/28', '--source', 'fd00:a::/64'];
const snat = [plan.virtualRight, plan.virtualRight6];
let port = 7100;

async function shell({ namespace }: Firewall, script: string): Promise<void> {
  await namespace.exec('sh', ['-e'], { input: script });
}

async function removeNatRules({ firewalls }: Cluster): Promise<void> {
  const tools = ['iptables', 'ip6tables', 'iptables-legacy', 'ip6tables-legacy'];
  const script = [
    ...tools.map((tool) => `${tool} -t nat -F; ${tool} -t nat -X`),
    ...['inet snat_eth0', 'ip mine'].map((it) => `nft add table ${it}; nft delete table ${it}`),
  ];
  await Promise.all(firewalls.map((firewall) => shell(firewall, script.join('\n'))));
}

async function loadPrinted(firewall: Firewall, tool: string, args: readonly string[]) {
  const format = tool === 'nft' ? 'nft' : 'iptables';
  const text = await firewall.raftwall.command([
    'nat-rules',
    'eth0',
    ...args,
    ...sources,
    '--format',
    format,
  ]);
  const script = tool === 'iptables-legacy' ? text.replace(/ip6?tables/g, '$&-legacy') : text;
  if (tool === 'nft') await firewall.namespace.exec('nft', ['-f', '-'], { input: text });
  else await shell(firewall, script);
}

/** Opens flows of each protocol and family through the firewall. @returns The port or echo identifier that host B sees of each. */
async function portsThrough({ topology }: Cluster, { index, namespace }: Firewall) {
  const [{ hostA: a, hostB: b }, via] = [topology, firewallAddresses(index)];
  await a.ip([
    `route replace ${plan.hostB} via ${via.left}`,
    `route replace ${plan.hostB6} via ${via.left6}`,
  ]);
  await b.ip([
    `route replace ${snat[0]} via ${via.right}`,
    `route replace ${snat[1]} via ${via.right6}`,
  ]);
  port += 1;
  const localPort = 50_000 + port;
  const specs = [[plan.hostA, plan.hostB] as const, [plan.hostA6, plan.hostB6] as const].flatMap(
    ([source, destination]) =>
      (['tcp', 'udp', 'icmp', 'other'] as const).map((kind) => ({
        label: `${kind} ${source}`,
        kind,
        source,
        destination,
        localPort,
        port,
      })),
  );
  // Host B has no other way back, so each answered flow has NAT.
  const flows = await ProtocolFlows.open({ a, b }, port, specs);
  const listing = await namespace.exec('conntrack', ['-L', '-o', 'extended']);
  flows.close();
  const entries = new RegExp(
    `^(ipv\\d) +\\d+ (\\w+) .* (?:sport|id)=${localPort} .* (?:dport|id)=(\\d+) `,
    'gm',
  );
  return new Map(
    Array.from(listing.matchAll(entries), ([, family, protocol, it]) => [
      `${family} ${protocol}`,
      Number(it),
    ]),
  );
}

async function findings(cluster: Cluster, prefix: string): Promise<readonly string[]> {
  const diagnosis = await diagnose(cluster, cluster.firewalls[0]!);
  return troubles(diagnosis).filter((it) => it.startsWith(prefix));
}

for (const tool of ['nft', 'iptables', 'iptables-legacy']) {
  for (const args of [snat, ['--masquerade']]) {
    const kind = args === snat ? 'SNAT' : 'masquerade';
    scenario(
      `the printed ${kind} rules for ${tool} keep ports in range, and satisfy doctor`,
      async (cluster) => {
        const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
        await removeNatRules(cluster);
        await loadPrinted(fw1, tool, args);
        // A copy of fw1's rules, which the second load replaces.
        await loadPrinted(fw2, tool, [...args, '--node', 'fw1']);
        if (args === snat) {
          expect((await findings(cluster, 'members.')).join()).toMatch(
            /fw1 and fw2 can give out the same ports of fd00:b::100 /,
          );
        }
        await loadPrinted(fw2, tool, args);
        expect(await findings(cluster, args === snat ? '' : 'members.')).toEqual([]);
        const ports = await portsThrough(cluster, fw2);
        expect(ports.size).toBe(6);
        if (tool !== 'nft') ports.delete('ipv6 icmpv6');
        expect([...ports].filter(([, it]) => it < 9_088 || it > 17_151)).toEqual([]);
      },
    );
  }
}

scenario('doctor compares rules that an operator wrote, with different tools', async (cluster) => {
  const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
  const compare = async (
    ofIptables: readonly string[],
    ofNft: string,
  ): Promise<readonly string[]> => {
    await removeNatRules(cluster);
    await shell(fw1, ofIptables.map((it) => `iptables -t nat -A POSTROUTING ${it}\n`).join(''));
    const input = `table ip mine {\nchain out {\ntype nat hook postrouting priority 100\n${ofNft}\n}\n}\n`;
    await fw2.namespace.exec('nft', ['-f', '-'], { input });
    return await findings(cluster, 'members.nat-ports');
  };
  const own = [
    ...['tcp', 'udp', 'icmp'].map(
      (it) =>
        `-o eth0 -p ${it} -m comment --comment "to -j SNAT" -j SNAT --to 192.0.2.5:2000-2999 --random`,
    ),
    '-s 10.0.0.0/8 -o eth0 -j SNAT --to 192.0.2.5',
  ];
  const pool = 'snat to 192.0.2.0-192.0.2.7';
  expect(
    await compare(
      own,
      `oif eth0 ip protocol { 6, 17, 1 } counter ${pool}:3000-3999 persistent comment "snat to"`,
    ),
  ).toEqual([]);
  expect(await compare(own, `udp dport 53 ${pool}:2999-3999`)).toEqual([
    expect.stringContaining('the same ports of 192.0.2.5 (UDP)'),
  ]);
  expect(await compare(own, `meta l4proto { tcp, udp } ${pool}:3000-3999\n${pool}`)).toEqual([
    expect.stringContaining('the same ports of 192.0.2.5 (ICMP)'),
  ]);
  expect(
    await compare(own, 'snat to ip saddr map { 10.0.0.1 : 192.0.2.5, 10.0.0.2 : 192.0.2.6 }'),
  ).toEqual([expect.stringMatching(/of a rule of fw2 could not be read: snat to ip saddr map/)]);
  for (const { namespace } of [fw1, fw2]) await namespace.ip(['address add 192.0.2.5/32 dev eth0']);
  expect(await compare(['-o eth0 -j MASQUERADE'], 'oifname eth0 masquerade')).toEqual([
    expect.stringContaining('the same ports of 192.0.2.5 (TCP, UDP, ICMP)'),
  ]);
});
