import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { withIncludes } from '../../../src/managed-rules/includes.ts';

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
