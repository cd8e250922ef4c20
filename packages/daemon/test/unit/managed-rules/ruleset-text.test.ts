import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { Declaration } from '../../../src/managed-rules/declaration.ts';
import { elementsIn, startsOf, withElements } from '../../../src/managed-rules/element-texts.ts';
import { withIncludes } from '../../../src/managed-rules/includes.ts';
import { outlineOf } from '../../../src/managed-rules/outline.ts';

describe('includes', () => {
  const root = mkdtempSync(join(tmpdir(), 'raftwall-includes-'));
  const directory = join(root, 'rules.d');
  mkdirSync(directory);
  writeFileSync(join(root, 'secret'), 'not for a token');
  writeFileSync(join(directory, 'b.nft'), '\ufeffdefine B = 2\r\ndefine C = 3');
  writeFileSync(join(directory, 'a.nft'), 'define A = 1\n');
  writeFileSync(join(directory, '.hidden.nft'), 'hidden');
  writeFileSync(join(directory, 'loop'), 'include "loop"');
  writeFileSync(join(directory, 'outward'), '\ninclude "../secret"');
  symlinkSync(join(root, 'secret'), join(directory, 'link'));
  afterAll(() => rmSync(root, { recursive: true }));
  const expand = (text) => withIncludes(text, 'site.nft', directory);

  it('keep the place of each line', async () => {
    const script = await expand('# include "x"\ninclude "*.nft"; include "none/*"\nlast\n');
    const lines = script.text.split('\n');
    const placeOf = (text) => script.placeOf(lines.indexOf(text) + 1);
    expect(lines.filter((it) => /\w/.test(it))).toEqual([
      '# include "x"',
      'define A = 1',
      'define B = 2',
      'define C = 3',
      'last',
    ]);
    expect(placeOf('define C = 3')).toBe(`${directory}/b.nft:2`);
    expect(placeOf('last')).toBe('site.nft:3');
  });

  it.each([
    ['include "../secret"', 'site.nft:1: include "../secret": only files below'],
    [`\ntable t {\n  include"${root}/secret"\n}`, /^site.nft:3: .* only files below/],
    ['include \\\n "../*"', 'only files below'],
    ['include "link"', 'only files below'],
    ['include "outward"', /outward:2: .* only files below/],
    ['# "\ninclude "../secret" # "', 'only files below'],
    ['include $FILE', 'site.nft:1: include needs a file name'],
    ['\ndefine A = "open', 'site.nft:2: the quotation mark is not closed'],
    ['include "missing"', 'missing does not exist'],
    ['include "loop"', 'Does a file include itself?'],
    ['include "*/a.nft"', 'only in the name of the file'],
  ])('refuse %j', (text, error) => expect(expand(text)).rejects.toThrow(error));
});

describe('the outline', () => {
  it('has the tables, and takes the flush out without moving a line', async () => {
    const tables = `table filter {\n  chain c { log prefix "table x }"; }\n}
      add table inet fw; delete table ip6 old
      add rule inet fw c accept
      # table inet comment`;
    expect(await outlineOf(`flush ruleset inet # all\n${tables}`)).toEqual({
      tables: ['ip filter', 'inet fw', 'ip6 old'],
      flushed: ['inet'],
      body: `${' '.repeat(19)}# all\n${tables}`,
      foreignChange: null,
    });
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
});

describe('elements', () => {
  const listing = `table inet fw {
\tset s {
\t\ttype ipv4_addr
\t\telements = { 1.1.1.0/24, 2.2.2.2 timeout 1h comment "a, b }",
\t\t\t     3.3.3.3 }
\t}
}
`;

  it('are read from a listing, and removed from it', () => {
    expect(elementsIn(listing)).toEqual([
      '1.1.1.0/24',
      '2.2.2.2 timeout 1h comment "a, b }"',
      '3.3.3.3',
    ]);
    expect(elementsIn(withElements(listing, 's', (it) => it[0] === '3'))).toEqual(['3.3.3.3']);
    expect(withElements(listing, 's', () => false)).not.toContain('elements');
  });

  it.each([
    ['10.0.0.1-10.0.0.9 expires 3s', '0a000001'],
    ['fd00::/8 : drop', `fd${'00'.repeat(15)}`],
    ['10.0.0.1 . 6 . 22', '0a0000010600000000160000'],
    ['02:00:00:00:00:01', '020000000001'],
    ['"eth-1"', `6574682d31${'00'.repeat(11)}`],
    ['0x00000102', '02010000'],
  ])("%s has the kernel's key", (element, hex) => {
    expect(startsOf(element)).toContain(Buffer.from(hex, 'hex').toString('latin1'));
  });

  it('are covered by declared prefixes and ranges', async () => {
    const text = 'add element inet fw s { 10.1.0.0/23, 10.0.0.5-10.0.0.9, 10.2.0.0/16 . 22 }\n';
    const declaration = await Declaration.read(text, 's');
    const addresses = ['10.0.0.4', '10.0.0.9', '10.0.0.10', '10.1.1.255', '10.1.2.0', '10.2.0.1'];
    expect(addresses.filter((it) => declaration.covers(startsOf(it)[0]))).toEqual([
      '10.0.0.9',
      '10.1.1.255',
    ]);
  });

  it('count as declared only in their own set, also through variables', async () => {
    const { starts } = await Declaration.read(
      `define ONE = 1.1.1.1
      define LIST = {
        $ONE, # 9.9.9.9
        2.2.2.2 }
      table inet fw {
        set other { type ipv4_addr; elements = { 8.8.8.8 }; }
        set s { type ipv4_addr; elements = $LIST; }
        chain c { ip saddr { 7.7.7.7 } drop; }
      }
      add element inet fw s { 3.3.3.3 }\n`,
      's',
    );
    expect([...starts].map((it) => it.charCodeAt(0)).sort()).toEqual([1, 2, 3]);
  });
});
