import { describe, expect, it } from 'vitest';
import { namingOf } from '../../src/health/compare/interface-matching.ts';
import { InterfaceNames } from '../../src/health/compare/interface-names.ts';
import { elementsOf } from '../../src/health/compare/set-lines.ts';
import { ERROR, type Firewall, listed, problemsOf, worst } from '../support/compared-firewalls.ts';

type Names = readonly [wan: string, lan: string];
const old: Names = ['eth0', 'eth1'];
/** nft prints these in the other order. */
const renamed: Names = ['enp10s0', 'enp2s0'];

function placesOf([wan, lan]: Names): Record<string, string> {
  return { [wan]: '192.0.2.0/24', [lan]: '10.1.0.0/16' };
}

function filled(text: string, [wan, lan]: Names): string {
  return text.replaceAll('WAN', wan).replaceAll('LAN', lan).replaceAll('ALL', wan.slice(0, 3));
}

/** @param inRules the names that the rules use */
function firewall(rules: string, names: Names, inRules: Names = names): Firewall {
  const [text, places] = [filled(rules, inRules), placesOf(names)];
  if (rules.startsWith('-')) {
    const commands = text.split(';').map((it) => `iptables -A FORWARD ${it};`);
    return { places, nft: '', saved: { iptables: listed(`${commands.join('')} iptables-save`) } };
  }
  const table = `table inet t { chain f { type filter hook forward priority 0; ${text}; }; }`;
  return { places, nft: listed(`nft '${table}'; nft -s -t list ruleset`), saved: {} };
}

const directed = [
  '-i LAN -o WAN -j ACCEPT; ! -i LAN -j DROP',
  'iifname LAN oifname != WAN drop',
  'iifname vmap { WAN : drop, LAN : accept }',
];

describe('M7: interfaces with other names', () => {
  it.each([
    ...directed,
    '-i ALL+ -j DROP',
    'iifname "ALL*" drop',
    'iifname != { WAN, LAN, lo } drop',
    'iifname . tcp dport { WAN . 22, LAN . 80, LAN . 23 } drop',
  ])('`%s` is equal', async (rules) => {
    expect(await problemsOf(firewall(rules, old), firewall(rules, renamed))).toEqual([]);
    expect(await problemsOf(firewall(rules, renamed), firewall(rules, old))).toEqual([]);
    expect(await problemsOf(firewall(rules, old), firewall(rules, ['eth1', 'eth0']))).toEqual([]);
  });

  it.each(directed)('`%s` differs if the names are swapped or copied', async (rules) => {
    const model = firewall(rules, old);
    expect(await worst(model, firewall(rules, renamed, [renamed[1], renamed[0]]))).toBe(ERROR);
    expect(await worst(model, firewall(rules, renamed, old))).toBe(ERROR);
    expect(await worst(model, firewall(rules, ['eth1', 'eth0'], old))).toBe(ERROR);
  });

  it('a wildcard differs if it matches other interfaces', async () => {
    const model = firewall('-i eth+ -j DROP', old);
    expect(await worst(model, firewall('-i eth+ -j DROP', renamed))).toBe(ERROR);
    expect(await worst(model, firewall('-i eth+ -j DROP', ['eth0', 'lan']))).toBe(ERROR);
    expect(await worst(model, firewall('-i eth+ -j DROP', ['eth2', 'eth3']))).toBeUndefined();
  });

  it.each([
    'iifname { eth1, enp2s0 } accept',
    'iifname != eth1 iifname != enp2s0 drop',
    'iifname != { "eth*", "enp*" } drop',
    'iifname . tcp dport { eth1 . 22, enp2s0 . 22, lo . 1 } drop',
    '-i eth1 -j RETURN; -i enp2s0 -j RETURN; -j DROP',
    '-i eth+ -j DROP; -i enp+ -j DROP',
  ])('`%s`, which has the names of both firewalls, is no error', async (rules) => {
    for (const keepsNames of [false, true]) {
      const model = { ...firewall(rules, old), keepsNames };
      expect(await worst(model, firewall(rules, renamed))).not.toBe(ERROR);
    }
  });

  it('a message gives the real name', async () => {
    const found = await problemsOf(
      firewall('-i LAN -j DROP', old),
      firewall('-i LAN -j ACCEPT', renamed),
    );
    expect(found[0]!.message).toMatch(/-i eth1 -j ACCEPT`\. On fw2, eth1 stands for enp2s0\.$/);
  });

  it.each(['eth1', 'enp2s0'])('comparison.ignore may use the name %s', async (name) => {
    const sides = [firewall('-i LAN -j DROP', old), firewall('-i LAN -j ACCEPT', renamed)];
    expect(await problemsOf(...sides.map((it) => ({ ...it, ignore: [name] })))).toEqual([]);
  });

  const naming = namingOf(
    [old, renamed].map((it, at) => ({
      id: `fw${at + 1}`,
      places: placesOf(it),
      wildcards: [],
    })),
  );

  it.each([
    [
      'set ip t s',
      `nft 'table t { set s { type ifname; elements = { WAN, LAN }; }; }'; nft list set t s`,
    ],
    [
      'ipset s',
      'ipset create s hash:net,iface; ipset add s 10.0.0.0/8,WAN; ipset add s 10.0.0.0/8,LAN; ipset -sorted save s',
    ],
  ])('the elements of %s are equal', (name, script) => {
    const [first, second] = [old, renamed].map((names, at) => {
      const text = listed(filled(script, names));
      return [...new InterfaceNames(naming, `fw${at + 1}`).elements(elementsOf(name, text), text)];
    });
    expect(first).toHaveLength(2);
    expect(second).toEqual(first);
  });

  it('the devices of a flowtable are equal', () => {
    const line = new InterfaceNames(naming, 'fw2').line(
      'flowtable f: devices = { enp2s0, enp10s0 }',
    );
    expect(line).toBe('flowtable f: devices = { eth0, eth1 }');
  });
});

describe('M7: the matching of interfaces', () => {
  it.each([
    ['by a VIP alone', { wan: '192.0.2.1' }, { up: '192.0.2.1' }, { up: 'wan', wan: 'up' }],
    ['a namesake first', { a: '10.0.0.0/8' }, { a: '10.0.0.0/8', b: '10.0.0.0/8' }, {}],
    ['not if it is ambiguous', { a: '10.0.0.0/8' }, { b: '10.0.0.0/8', c: '10.0.0.0/8' }, {}],
    ['not across networks', { a: '10.0.0.0/31' }, { b: '10.0.0.2/31' }, {}],
    [
      'shifted names',
      { e0: '10.0.0.0/24', e1: '10.0.1.0/24' },
      { e1: '10.0.0.0/24', e2: '10.0.1.0/24' },
      { e1: 'e0', e2: 'e1', e0: 'e2' },
    ],
  ])('%s', (_, model, own, expected) => {
    const { renames } = namingOf([
      { id: 'b', places: own, wildcards: [] },
      { id: 'a', places: model, wildcards: [] },
    ]);
    expect(Object.fromEntries(renames.get('b') ?? [])).toEqual(expected);
  });
});
