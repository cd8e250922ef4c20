import type { VirtualAddress } from '@raftwall/keepalived/conf';
import { listText, type Problem, plainText, problem } from '@raftwall/replicator';
import type { Tables } from '../../rules/rule-lines.ts';
import type { Profiles, Texts } from './profile.ts';
import { groupsBy, PROBLEMS_MAX } from './value-differences.ts';

/** iptables names an interface after `-i` or `-o`, and nft in quotes. A final `+` or `*` is a wildcard. */
const interfaceName = / -[io] (\S+)|(?<!comment |prefix )"([^" ]+)"/g;

/** By VIP: its interface and the number of rules that name it, as in `eth1 3`. It yields after each line. */
export function* vipInterfaces(
  tables: Tables,
  vips: readonly VirtualAddress[],
): Generator<void, Texts> {
  const counts = new Map(vips.flatMap(({ device }) => (device ? [[device, 0]] : [])));
  for (const line of [...tables.values()].flat()) {
    const names = Array.from(line.matchAll(interfaceName), ([, saved, nft]) => saved ?? nft!);
    for (const [device, count] of counts) {
      if (names.some((it) => matches(it, device))) counts.set(device, count + 1);
    }
    yield;
  }
  return Object.fromEntries(
    vips.flatMap(({ address, device }) =>
      device ? [[address, `${device} ${counts.get(device)}`]] : [],
    ),
  );
}

function matches(name: string, device: string): boolean {
  return /[+*]$/.test(name) ? device.startsWith(name.slice(0, -1)) : name === device;
}

/** Equal rules act differently on a firewall whose interface has another name, unless they name both alike. */
export function interfaceProblems(profiles: Profiles): Problem[] {
  const vips = new Set([...profiles.values()].flatMap((it) => it.vips ?? []));
  const problems = [...vips].sort().flatMap((vip) => {
    const groups = groupsBy(profiles, (it) => it.interfaces[vip]).map(([text, ids]) => {
      const [device, rules] = plainText(text).split(' ');
      return { device, rules, ids };
    });
    const differs = (key: 'device' | 'rules'): boolean =>
      groups.some((it) => it[key] !== groups[0]![key]);
    if (!differs('device') || !differs('rules')) return [];
    const texts = groups.map(
      ({ device, rules, ids }) => `${rules} for ${device} on ${listText(ids)}`,
    );
    return problem(
      'interfaces-differ',
      null,
      `The interface of the VIP ${vip} has different numbers of rules: ${texts.join('; ')}.`,
      { sides: groups.map(({ ids }) => ids) },
    );
  });
  return problems.slice(0, PROBLEMS_MAX);
}
