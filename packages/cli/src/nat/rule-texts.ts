import type { PortRange } from '@raftwall/daemon/setup';
import type { NatRequest, NatTarget } from './nat-request.ts';

const protocolsWithPorts = ['tcp', 'udp', 'sctp'] as const;

/** A file for `nft -f`. Loading it again replaces its table atomically. */
export function nftRules({ interfaceName, targets }: NatRequest, ports: PortRange): string {
  const table = `table inet snat_${interfaceName}`;
  const rules = targets.flatMap(({ family, addresses, sources }) => {
    const ip = family === 4 ? 'ip' : 'ip6';
    const protocols = [...protocolsWithPorts, family === 4 ? 'icmp' : 'icmpv6'].join(', ');
    const pool = addresses.map((it) => (family === 4 ? it : `[${it}]`)).join('-');
    const action = pool === '' ? 'masquerade' : `snat ${ip} to ${pool}`;
    const limited = `${action}${pool === '' ? ' to ' : ''}:${ports.first}-${ports.last}`;
    return sources
      .map((source) => `oifname "${interfaceName}" ${ip} saddr ${source}`)
      .flatMap((match) => [
        `${match} meta l4proto { ${protocols} } ${limited}`,
        `${match} ${action}`,
      ]);
  });
  return lines([
    ...[table, `delete ${table}`, `${table} {`, '  chain postrouting {'],
    '    type nat hook postrouting priority srcnat; policy accept;',
    ...rules.map((rule) => `    ${rule}`),
    ...['  }', '}'],
  ]);
}

/** A shell script. Running it again replaces its chain atomically. */
export function iptablesRules({ interfaceName, targets }: NatRequest, ports: PortRange): string {
  const chain = `snat_${interfaceName}`;
  return lines(
    targets.flatMap((target) => {
      const tool = target.family === 4 ? 'iptables' : 'ip6tables';
      const rules = target.sources.flatMap((source) =>
        iptablesActions(target, ports).map(
          (it) => `-A ${chain} -s ${source} -o ${interfaceName} ${it}`,
        ),
      );
      const jump = (verb: string): string => `${tool} -w -t nat ${verb} POSTROUTING -j ${chain}`;
      return [
        `${tool}-restore -w --noflush <<'END' || exit`,
        ...['*nat', `:${chain} - [0:0]`, ...rules, 'COMMIT', 'END'],
        `${jump('-C')} 2>/dev/null || ${jump('-A')} || exit`,
      ];
    }),
  );
}

function iptablesActions({ family, addresses }: NatTarget, { first, last }: PortRange): string[] {
  const pool = addresses.join('-');
  const action = pool === '' ? '-j MASQUERADE' : `-j SNAT --to-source ${pool}`;
  const limited =
    pool === ''
      ? `${action} --to-ports ${first}-${last}`
      : `-j SNAT --to-source ${family === 4 ? pool : `[${pool}]`}:${first}-${last}`;
  return [
    ...protocolsWithPorts.map((protocol) => `-p ${protocol} ${limited}`),
    // ip6tables refuses a range for ICMPv6. Random identifiers make a clash rare.
    family === 4 ? `-p icmp ${limited}` : `-p icmpv6 ${action} --random`,
    action,
  ];
}

function lines(all: readonly string[]): string {
  return `${all.join('\n')}\n`;
}
