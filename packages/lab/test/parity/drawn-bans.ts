import { Random } from '../../../raft-ts/src/testing/random.ts';
import { type Firewall, plan } from '../../src/index.ts';

/** The server has a port for each replication mode. */
export const ports = { async: 9_001, sync: 9_002, delayed: 9_003, none: 9_004 };
export const banSets = [{ nft: 'inet site bans4' }, { nft: 'inet site bans6' }, { ipset: 'bans' }];

/** A ban stops only new connections, so one that returns to the kernel passes again. */
const RULES = `flush ruleset
table inet site {
  set bans4 { type ipv4_addr; }
  set bans6 { type ipv6_addr; timeout 1h; }
  chain fresh { ip saddr @bans4 drop; ip6 saddr @bans6 drop; iifname eth1 accept; }
  chain pass { type filter hook forward priority 0; policy drop; ct state vmap { established : accept, new : jump fresh }; }
  chain after { type nat hook postrouting priority 100; }
}`;
const IPSET_RULES = `ipset create bans hash:ip
iptables -A FORWARD -m conntrack --ctstate NEW -m set --match-set bans src -j DROP`;

const families = {
  4: { ip: 'ip', prefix: '192.168.0.', bits: 24, server: plan.hostB, vip: plan.virtualRight },
  6: { ip: 'ip6', prefix: 'fd00:a::', bits: 64, server: plan.hostB6, vip: plan.virtualRight6 },
};

export type Client = ReturnType<typeof drawClient>;

/** A client, and the way in which the operator cuts it off. A bystander is left alone. */
export function drawClient(seed: number, number: number, modes: string[], isBystander = false) {
  const random = new Random(seed);
  const family = random.pick([4, 4, 6]);
  const { ip, prefix, bits, server, vip } = families[family];
  const address = `${prefix}${130 + number}`;
  const mode = random.pick(modes);
  const hasNat = random.pick([true, false]);
  const set = family === 4 ? random.pick(['nft', 'ipset']) : 'nft';
  const tool = random.pick(['conntrack', 'conntrack', 'raftwall', 'raftwall', null]);
  const protocol = random.pick([null, null, 'tcp', 'udp']);
  const filter = ['--src', address, ...(protocol ? ['--proto', protocol] : [])];
  const deletes = tool ? `${tool} deletes ${protocol ?? 'all'}` : 'no delete';
  const fate = isBystander ? 'bystander' : `ban by ${set}, ${deletes}`;
  return {
    title: `seed ${seed}, ${address} (${mode}, ${hasNat ? 'SNAT' : 'no NAT'}, ${fate})`,
    ends: { from: address, to: server, port: ports[mode] },
    isProtected: mode === 'async' || mode === 'sync',
    addressLine: `address add ${address}/${bits} dev eth0 ${family === 6 ? 'nodad' : ''}`,
    rule: hasNat ? `add rule inet site after ${ip} saddr ${address} snat to ${vip} random` : '',
    async cutOff({ namespace, raftwall }: Firewall, hasRaftwall: boolean): Promise<void> {
      if (isBystander) return;
      if (set === 'ipset') await namespace.exec('ipset', ['add', 'bans', address]);
      else await namespace.exec('nft', [`add element inet site bans${family} { ${address} }`]);
      if (tool === 'raftwall' && hasRaftwall)
        await raftwall.command(['flows', 'delete', ...filter]);
      else if (tool !== null) await namespace.exec('conntrack', ['-D', ...filter]);
    },
  };
}

/** As at a boot: the sets are empty. */
export async function loadRules({ namespace }: Firewall, clients: Client[]): Promise<void> {
  const input = [RULES, ...clients.map((it) => it.rule)].join('\n');
  await namespace.exec('nft', ['-f', '-'], { input });
  await namespace.exec('sh', ['-ec', IPSET_RULES]);
}
