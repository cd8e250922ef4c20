import { addressIn, zones } from './zones.ts';

/** An element stands for one of eight clients. Lists have the first six, and single commands add the others. */
const [LISTED, ADDED] = [
  [0, 1, 2, 3, 4, 5],
  [6, 7],
];

const allow = 'ip saddr != @s drop';
const nftKinds = {
  'allow-list': { head: 'type ipv4_addr', rule: allow },
  bans: {
    head: 'type ipv4_addr; timeout 1h',
    rule: 'ip saddr @s drop',
    more: () => ' comment "a b"',
  },
  networks: {
    head: 'type ipv4_addr; flags interval',
    rule: allow,
    suffix: (round) => `/3${round % 2}`,
  },
  services: {
    head: 'type ipv4_addr . inet_service; flags interval',
    rule: 'ip saddr . udp dport != @s drop',
    suffix: () => '/30 . 9000-20000',
  },
  verdicts: {
    head: 'type ipv4_addr : verdict; counter',
    rule: 'ip saddr vmap @s',
    more: (round) => ` : ${round % 2 ? 'accept' : 'drop'}`,
  },
  exceptions: {
    head: 'type ipv4_addr . inet_service : verdict; flags interval',
    rule: 'ip saddr . udp dport vmap @s',
    suffix: () => ' . 9000-20000',
    more: () => ' : accept',
    last: '10.100.0.0/16 . 1-30000 : drop',
  },
  accounting: {
    head: 'type ipv4_addr; flags dynamic; timeout 1h; size 99',
    rule: 'update @s { ip saddr counter }',
  },
};
const ipsetKinds = ['hash:ip', 'hash:net timeout 3600', 'hash:ip timeout 3600 counters comment'];

function nftSet(kind, name, port, clientOf) {
  const { head, rule, suffix = () => '', more = () => '', last } = nftKinds[kind];
  const [word, set] = [head.includes('verdict') ? 'map' : 'set', `inet ${name} s`];
  const keyOf = (it, round) => clientOf(it) + suffix(round);
  const braces = (list, round) =>
    `{ ${list.map((it) => keyOf(it, round) + more(round)).join(', ')} }`;
  const adds = (list, round) => [
    ...(list.length > 0 ? [`add element ${set} ${braces(list, round)}`] : []),
    // nft would join adjacent commands, and reorder their elements.
    ...(last ? [`add table inet ${name}; add element ${set} { ${last} }`] : []),
  ];
  const commands = (declared, later, round) => [
    ...['add', 'delete', 'add'].map((it) => `${it} table inet ${name}`),
    `add ${word} ${set} { ${head}; ${declared.length > 0 ? `elements = ${braces(declared, round)};` : ''} }`,
    ...adds(later, round),
    `add chain inet ${name} c { type filter hook forward priority -5; }`,
    `add rule inet ${name} c udp dport ${port} ${rule}`,
  ];
  const atOnce = (lines) => `nft '${lines.join('\n')}'`;
  return {
    option: { nft: set },
    takesSingleAdds: kind !== 'exceptions',
    add: (it) => atOnce(adds([it], 0)),
    delete: (it, round) => atOnce([`delete element ${set} { ${keyOf(it, round)} }`]),
    updates: {
      reload: (list, round) => atOnce(commands(list, [], round)),
      'reload by single commands': (list, round) =>
        commands([], list, round)
          .map((it) => atOnce([it]))
          .join('\n'),
      'flush and fill': (list, round) => atOnce([`flush ${word} ${set}`, ...adds(list, round)]),
    },
  };
}

function ipset(kind, name, port, clientOf) {
  const fill = (set, list) =>
    `echo '${list.map((it) => `add ${set} ${clientOf(it)}`).join('\n')}' | ipset restore`;
  const create = (set, list) => `ipset create ${set} ${kind}; ${fill(set, list)}`;
  const rule = `iptables -A ${name} -m set ! --match-set ${name} src -j DROP`;
  return {
    option: { ipset: name },
    takesSingleAdds: true,
    first: (list) =>
      `${create(name, list)}; iptables -N ${name}; iptables -A FORWARD -p udp --dport ${port} -j ${name}; ${rule}`,
    add: (it) => `ipset add ${name} ${clientOf(it)}`,
    delete: (it) => `ipset del ${name} ${clientOf(it)}`,
    updates: {
      // The kernel releases a deleted rule's set a moment later, also on the plain firewall.
      reload: (list) =>
        `iptables -F ${name}; until ipset -q destroy ${name}; do sleep 0.02; done; ${create(name, list)}; ${rule}`,
      swap: (list) =>
        `${create(`new${name}`, list)}; ipset swap new${name} ${name}; ipset destroy new${name}`,
      'flush and fill': (list) => `ipset flush ${name}; ${fill(name, list)}`,
    },
  };
}

/** A set that decides about eight clients, and an operator who changes it. */
export function drawSet(random, subnet) {
  const [name, port] = [`set${subnet}`, 10_009 + 10 * subnet];
  const [clientHost, serverHost] = [zones.lan.client, zones.wan.server];
  const clientOf = (it) => addressIn(4, clientHost, subnet, 8 + 8 * it);
  const kind = random.pick([...Object.keys(nftKinds), ...ipsetKinds]);
  const set = (kind in nftKinds ? nftSet : ipset)(kind, name, port, clientOf);
  const style = random.pick(Object.keys(set.updates));
  const drawList = () => (kind === 'accounting' ? [] : LISTED.filter(() => random.integer(0, 1)));
  let [round, list, added] = [0, drawList(), []];
  const isReloaded = style.startsWith('reload');
  const keepsListed = ipsetKinds.includes(kind) && kind.includes('timeout');
  const update = () => {
    const before = keepsListed ? [...added, ...list] : added;
    [round, list] = [round + 1, drawList()];
    added = isReloaded ? before.filter((it) => !list.includes(it)) : [];
    const script = set.updates[style](list, round);
    return { script, comesBack: added.map(set.add), mayRunOnAll: true };
  };
  return {
    name,
    title: `${name} (${kind}, ${style})`,
    option: set.option,
    script: (set.first ?? set.updates.reload)(list, round),
    /** Shows raftwalld which of the first elements are declared. */
    sameAgain: isReloaded ? set.updates[style](list, round) : '',
    rules: [`add rule inet site fresh udp dport ${port} accept`],
    probes: [...LISTED, ...ADDED].map((it) => {
      const server = addressIn(4, serverHost, subnet, 1 + it);
      return {
        ...{ clientHost, serverHost, from: clientOf(it), to: server, server, port, udpBytes: 1 },
        name: `${name} (${kind}, ${style}): from ${clientOf(it)}`,
      };
    }),
    /** The operator's next command. `comesBack` adds the elements of run time after a reload. */
    next() {
      if (kind === 'accounting') return { script: set.updates['flush and fill']([], 0) };
      const it = random.pick([
        ...list.slice(0, 1),
        ...(set.takesSingleAdds ? ADDED : []),
        -1,
        -1,
        -1,
      ]);
      if (it < 0) return update();
      const isPresent = list.includes(it) || added.includes(it);
      list = list.filter((other) => other !== it);
      added = isPresent ? added.filter((other) => other !== it) : [...added, it];
      return { script: isPresent ? set.delete(it, ADDED.includes(it) ? 0 : round) : set.add(it) };
    },
  };
}

/** @returns the elements by title, as `nft` and `ipset` print them, without remaining times and counts */
export async function contentsOf({ namespace }, sets) {
  const text = (await namespace.exec('sh', ['-ec', 'nft list ruleset inet; ipset save'])).replace(
    / expires \w+| packets \d+ bytes \d+|(?<= timeout) 3\d{3}/g,
    '',
  );
  const elementsOf = (name) =>
    new RegExp(`table inet ${name} [^}]*elements = \\{ ([^}]*) \\}`)
      .exec(text)?.[1]
      .split(/,\s+/) ??
    text.match(new RegExp(`(?<=^add ${name} ).*`, 'gm')) ??
    [];
  return Object.fromEntries(
    sets.map(({ name, title }) => [title, elementsOf(name).sort().join(', ')]),
  );
}
