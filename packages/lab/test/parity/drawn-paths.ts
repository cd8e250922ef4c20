import { addressIn, ROUTED, SHARED, vipOf, zones } from './zones.ts';

const INSIDE = ['lan', 'dmz'];
const PUBLIC = ['routed', 'shared', 'vip'];

/** Each field lists the choices. Even the first packet of these paths must be answered. */
const ordinary = {
  outbound: { from: INSIDE, to: ['wan'], snat: [null, ...PUBLIC] },
  inbound: { from: ['wan'], to: INSIDE, dnat: [null, ...PUBLIC] },
  inside: { from: INSIDE, to: INSIDE },
  'to a public address': { from: INSIDE, to: INSIDE, dnat: PUBLIC },
  hairpin: { from: INSIDE, to: INSIDE, dnat: PUBLIC, snat: ['same', 'shared', 'gateway'] },
  redirected: { from: INSIDE, to: ['wan'], dnat: PUBLIC, snat: [null, ...PUBLIC] },
};
/** These may tie all buckets, which would hide the faults of others. So a cluster has only one kind. */
export const special = {
  'DNAT of any address': { from: INSIDE, to: [...INSIDE, 'wan'], dnat: ['any'] },
  'DNAT by a named map': { from: INSIDE, to: [...INSIDE, 'wan'], dnat: ['map'], isLearned: true },
  'SNAT inside': { from: INSIDE, to: INSIDE, snat: ['routed'], isLearned: true },
  'SNAT of outside clients': {
    from: ['wan'],
    to: INSIDE,
    dnat: PUBLIC,
    snat: ['gateway', 'routed'],
    isLearned: true,
  },
  'outside to outside': { from: ['wan'], to: ['wan'], isLearned: true },
  'policy routing': { from: INSIDE, to: INSIDE, isLearned: true },
};

/** @returns its rules, a script for the firewalls, and its probes */
export function drawPath(random, layout, subnet, number) {
  const isSpecial = layout.special && number === 0 && subnet % 4 === 1;
  const kindName = isSpecial ? layout.special : random.pick(Object.keys(ordinary));
  const kind = { dnat: [null], snat: [null], ...(ordinary[kindName] ?? special[kindName]) };
  const [from, to] = [kind.from, kind.to].map((all) =>
    random.pick(all.filter((it) => layout.steers || it !== 'dmz')),
  );
  const [dnat, snat, family] = [kind.dnat, kind.snat, [4, 4, 6]].map((it) => random.pick(it));
  const [ip, port] = [family === 4 ? 'ip' : 'ip6', 10_000 + 10 * subnet + number];
  const [clientHost, serverHost] = [zones[from].client, zones[to].server];
  const draw = (network) =>
    addressIn(family, network, subnet, 100 + 30 * number + random.integer(0, 29));
  const natAddress = (it) =>
    ({
      shared: addressIn(family, SHARED, 1, 1),
      vip: vipOf(family, 'wan'),
      gateway: vipOf(family, 'lan'),
    })[it] ?? draw(ROUTED);
  const [server, front] = [draw(serverHost), natAddress(dnat)];
  const match = `meta nfproto ipv${family} meta l4proto { tcp, udp } th dport ${port}`;
  const dnatRule =
    {
      any: `iifname ${zones[from].device} dnat ${ip} to ${server}`,
      map: `dnat ${ip} to ${ip} daddr map @front${port}`,
    }[dnat] ?? `${ip} daddr ${front} dnat ${ip} to ${server}`;
  const type = `ipv${family}_addr`;
  const policy = `ip route add ${server} via ${zones.wan[family]}3
    ip route add ${server} via ${zones[to][family]}5${serverHost} table 9
    ip -${family} rule add iif ${zones[from].device} to ${server} table 9`;
  const title = `${kindName}, ${from} to ${to}, DNAT ${dnat}, SNAT ${snat}`;
  return {
    rules: [
      dnat === 'map' &&
        `add map inet site front${port} { type ${type} : ${type}; elements = { ${front} : ${server} }; }`,
      dnat && `add rule inet site before ${match} ${dnatRule}`,
      snat &&
        `add rule inet site after ${match} snat ${ip} to ${snat === 'same' ? front : natAddress(snat)} random`,
      random.integer(0, 7) > 0 &&
        `add rule inet site fresh iifname ${zones[from].device} ${match} accept`,
    ].filter(Boolean),
    script: kindName === 'policy routing' ? policy : '',
    probes: [0, 0, 1, 1, 5_000].map((udpBytes, at) => {
      const [client, target] = [draw(clientHost), dnat ? front : server];
      return {
        ...{ clientHost, serverHost, from: client, to: target, server, port, udpBytes },
        name: `${title}: ${client} to ${target} ${udpBytes ? 'UDP' : 'TCP'} ${port} #${at}`,
        isLearned: kind.isLearned ?? false,
      };
    }),
  };
}
