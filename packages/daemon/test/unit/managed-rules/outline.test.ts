import { expect, it } from 'vitest';
import { withoutElements } from '../../../src/managed-rules/change.ts';
import { outlineOf, skeletonOf } from '../../../src/managed-rules/outline.ts';

const wordsOf = (text) => text.split(/\s+/).join(' ').trim();

it('has the tables and their objects, and takes removals out without moving a line', async () => {
  const text = `flush ruleset inet # all
    table filter { chain gone { }; }
    delete table filter
    table filter {\n  chain c { log prefix "table x }"; }\n  ct helper h { }\n}
    add table inet fw; delete table ip6 old
    add chain inet fw fw
    add rule inet fw fw tcp dport 22
    list ruleset
    # table inet comment`;
  const { tables, body, ...rest } = await outlineOf(text);
  expect(rest).toMatchObject({ deleted: ['ip6 old'], flushed: ['inet'], foreignChange: null });
  expect([...tables].map(([name, { objects }]) => [name, ...objects])).toEqual([
    ['ip filter', 'chain c', 'ct helper h'],
    ['inet fw', 'chain fw'],
  ]);
  expect(body).not.toMatch(/flush|gone|delete|list/);
  expect(body.split('\n').map((it) => it.length)).toEqual(text.split('\n').map((it) => it.length));
});

const withSets = `define A = 1.1.1.1
  table inet fw {
    flags dormant
    set s { type ipv4_addr; elements = { $A }; size 5; }
    map m { type ipv4_addr : verdict
      elements = $B
    }
    flowtable f { hook ingress priority 0; devices = { eth0 }; }
    chain c { type filter hook forward priority 0; policy drop; }
  }
  add chain inet fw d { type filter hook input priority 0; }
  inet fw d drop
  add element inet fw s { 2.2.2.2 }`;

it('the skeleton has the sets, and nothing that sees a packet', async () => {
  const outline = await outlineOf(withSets);
  expect(wordsOf(skeletonOf(outline, outline.tables.get('inet fw')))).toBe(
    wordsOf(`define A = 1.1.1.1 table inet raftwall_scratch table inet raftwall_scratch {
      set s { type ipv4_addr; elements = { $A }; size 5; } map m { type ipv4_addr : verdict elements = $B } chain c { } }
      add chain inet raftwall_scratch d add element inet raftwall_scratch s { 2.2.2.2 }`),
  );
});

it('the elements of one set can be left out', async () => {
  const body = wordsOf(withoutElements(await outlineOf(withSets), ['inet fw s']));
  expect(body).toMatch(/set s \{ type ipv4_addr; size 5; \} .* elements = \$B .* d drop$/);
});

it('counts the rules on all paths, also through maps and variables', async () => {
  const { validatedRules } = await outlineOf(`define TO = leaf
    table t {
      chain leaf { accept; accept; accept }
      chain unused { jump leaf }
      map m { type mark : verdict; elements = { 1 : jump leaf, 2 : goto $TO } }
      chain base { type filter hook input priority 0; }
    }
    add rule t base meta mark vmap @m
    add rule t base jump leaf`);
  expect(validatedRules).toBeGreaterThanOrEqual(3 * 3 + 2);
  expect(validatedRules).toBeLessThan(20);
});

it.each([
  ['add element inet f2b s { 1.1.1.1 }', 'inet f2b'],
  ['inet f2b c drop', 'inet f2b'],
  ['filter INPUT drop', 'ip filter'],
])('finds the foreign table in %j', async (text, table) => {
  expect((await outlineOf(text)).foreignChange.message).toContain(`${table} is not declared`);
});

it.each([
  ['table inet raftwall', "is raftwall's own"],
  ['table t\nflush ruleset', 'must come before all tables'],
  ['delete table handle 4', 'needs a plain name'],
  ['monitor', 'does not belong in a ruleset'],
])('refuses %j', (text, error) => expect(outlineOf(text)).rejects.toThrow(error));
