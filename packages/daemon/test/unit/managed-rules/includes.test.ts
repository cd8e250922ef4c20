import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { withCallerIncludes } from '../../../src/managed-rules/caller-includes.ts';
import { includedFiles, scriptOf } from '../../../src/managed-rules/local-includes.ts';
import { pack } from '../../../src/managed-rules/ruleset.ts';
import {
  differencesOf,
  proposalOf,
  rollbackProposal,
} from '../../../src/settings/rules-proposals.ts';

const root = mkdtempSync(join(tmpdir(), 'raftwall-includes-'));
afterAll(() => rmSync(root, { recursive: true }));

function write(path, text) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

const rulesetOf = async (text, rest = {}) => ({
  id: 'a',
  name: 'site.nft',
  data: await pack(text),
  ...rest,
});
const placeIn = (script, text) => script.placeOf(script.text.split('\n').indexOf(text) + 1);

describe('on a firewall', () => {
  const directory = join(root, 'rules.d');
  write('secret', 'not for a token');
  write('rules.d/b.nft', '\ufeffdefine B = 2\r\ndefine C = 3');
  write('rules.d/a.nft', 'define A = 1\n');
  write('rules.d/.hidden.nft', 'hidden');
  write('rules.d/loop', 'include "loop"');
  write('rules.d/outward', '\ninclude "../secret"');
  write('rules.d/half', 'bytes 0xfinclude \\');
  symlinkSync(join(root, 'secret'), join(directory, 'link'));
  const expand = async (text) => scriptOf(await rulesetOf(text), directory, 'fw1');

  it('each line keeps its place', async () => {
    const script = await expand('# include "x"\ninclude "*.nft"; include "none/*"\nlast\n');
    expect(script.text).toBe('# include "x"\ndefine A = 1\ndefine B = 2\ndefine C = 3\nlast\n');
    expect(placeIn(script, 'define C = 3')).toBe(`${directory}/b.nft:2`);
    expect(placeIn(script, 'last')).toBe('site.nft:3');
  });

  it.each([
    ['include "../secret"', 'site.nft:1: include "../secret": only files below'],
    [`\ntable t {\n  include"${root}/secret"\n}`, /^site.nft:3: .* only files below/],
    ['include \\\n "../*"', 'only files below'],
    ['include "link"', 'only files below'],
    ['include "outward"', /outward:2: .* only files below/],
    ['# "\ninclude "../secret" # "', 'only files below'],
    ['include $FILE', 'site.nft:1: include needs a file name'],
    ['include "a.nft"\ndefine A = "open', 'site.nft:2: the quotation mark is not closed'],
    ['include "missing"', 'missing does not exist'],
    ['include "loop"', 'Does a file include itself?'],
    ['include "*/a.nft"', 'only in the name of the file'],
  ])('%j is refused', (text, error) => expect(expand(text)).rejects.toThrow(error));

  it.each([
    'counter c { packets 0 bytes 0xfinclude "/other/file"',
    'ip saddr 10.0.0.1include"/other/file"',
    'timeout 10sinclude \\\n"/other/file"',
    'ip6 saddr fe80::ainclude \\\n# comment\n"/other/file"',
    'include "half" "/other/file"',
  ])('R20: nft gets no include in %j', (text) =>
    expect(expand(text)).rejects.toThrow('include needs a space before it'),
  );

  it('R20: a name may end in the word', async () => {
    const text = 'chain to_include { jump not_include # "x"\n}\n';
    expect((await expand(text)).text).toBe(text);
  });

  it('R10: 100,000 includes get a quick refusal', async () => {
    const startMs = performance.now();
    await expect(expand('include "x*"\n'.repeat(100_000))).rejects.toThrow(
      'site.nft:1025: a ruleset may have 1024 include statements',
    );
    expect(performance.now() - startMs).toBeLessThan(3_000);
  });
});

describe('in the command', () => {
  const local = { directory: join(root, 'rules.d'), files: ['a.nft'] };
  const file = join(root, 'home/site.nft');
  write('nftables.d/1.nft', 'one\ninclude "sub/deep"\ninclude "a.nft"\nend of one');
  write('nftables.d/2.nft', 'two\r\n');
  write('nftables.d/sub/deep', 'deep');
  write('home/a.nft', 'a copy');
  write('home/beside.nft', 'beside');
  const send = (text) => withCallerIncludes(text, file, local);

  it('R21: files from any path are sent along, and keep their places', async () => {
    const { text, origins } = await send(
      `first\n  include "${root}/nftables.d/*.nft"\ninclude "beside.nft"\nlast`,
    );
    expect(text).toBe('first\none\ndeep\ninclude "a.nft"\nend of one\ntwo\nbeside\nlast\n');
    const script = await scriptOf(await rulesetOf(text, { origins }), local.directory, 'fw1');
    expect(
      ['deep', 'define A = 1', 'end of one', 'two', 'last'].map((it) => placeIn(script, it)),
    ).toEqual([
      `${root}/nftables.d/sub/deep:1`,
      `${root}/rules.d/a.nft:1`,
      `${root}/nftables.d/1.nft:4`,
      `${root}/nftables.d/2.nft:1`,
      'site.nft:4',
    ]);
  });

  it('the files of rules.d stay for the firewalls, also if a copy lies beside the ruleset', async () => {
    const text = `include "a.nft"\ninclude "${root}/rules.d/b.nft"\ninclude "elsewhere.nft"\n`;
    expect(await send(text)).toMatchObject({
      text,
      warnings: [`include "a.nft" reads ${root}/rules.d, and not ${root}/home/a.nft`],
    });
  });

  it('a missing file is an error, and a pattern without a match is reported', async () => {
    await expect(send(`\ninclude "${root}/none"`)).rejects.toThrow(
      /^site.nft:2: .* does not exist/,
    );
    expect((await send(`include "${root}/none/*"`)).warnings[0]).toContain('matches no file');
  });
});

describe('a revision', () => {
  const directoryOf = (firewall) => join(root, firewall);
  const sourcesOf = (reachable) => ({
    firewalls: ['fw1', 'fw2'],
    rollout: {
      includes: async (ruleset) =>
        new Map(
          await Promise.all(
            reachable.map(async (it) => [it, await includedFiles(ruleset, directoryOf(it), it)]),
          ),
        ),
    },
  });
  const all = sourcesOf(['fw1', 'fw2']);
  const propose = async (sources = all) =>
    (await proposalOf({ text: 'include "*.nft"' }, sources)).ruleset;
  const loadedOn = async (firewall, ruleset) =>
    (await scriptOf(ruleset, directoryOf(firewall), firewall)).text;
  const rollBack = (ruleset) =>
    rollbackProposal({ revision: 7, rules: JSON.stringify(ruleset) }, undefined, all);
  const reset = () => {
    for (const it of ['fw1', 'fw2', 'fw3'])
      rmSync(directoryOf(it), { recursive: true, force: true });
    for (const it of ['fw1', 'fw2']) {
      write(`${it}/local.nft`, `wan of ${it}`);
      write(`${it}/ports.nft`, 'port 1');
    }
  };

  it('R12: has the files that are equal on all firewalls', async () => {
    reset();
    const first = await propose();
    for (const it of ['fw1', 'fw2']) {
      write(`${it}/ports.nft`, 'port 2');
      write(`${it}/more.nft`, 'more');
    }
    expect(await differencesOf(first, await propose(), all.firewalls)).toEqual([
      { section: 'rules.d/more.nft', members: ['fw1', 'fw2'], before: '', after: 'more\n' },
      {
        section: 'rules.d/ports.nft',
        members: ['fw1', 'fw2'],
        before: 'port 1\n',
        after: 'port 2\n',
      },
    ]);
    const { ruleset, errors } = await rollBack(first);
    expect(await loadedOn('fw2', ruleset)).toBe('wan of fw2\nport 1\n');
    expect(errors.size).toBe(0);
  });

  it('R12: shows a change of a file that differs, and a rollback names it', async () => {
    reset();
    const first = await propose();
    write('fw2/local.nft', 'new wan');
    expect(await differencesOf(first, await propose(), all.firewalls)).toEqual([
      {
        section: 'rules.d/local.nft',
        members: ['fw2'],
        before: 'wan of fw2\n',
        after: 'new wan\n',
      },
    ]);
    const { ruleset, errors } = await rollBack(first);
    expect([...errors]).toEqual([
      ['fw2', expect.stringContaining('rules.d/local.nft since revision 7')],
    ]);
    expect(await differencesOf(ruleset, await propose(), all.firewalls)).toEqual([]);
  });

  it('gives a new firewall the copies only of the files that it lacks', async () => {
    reset();
    write('fw2/local.nft', 'wan of fw1');
    const ruleset = await propose();
    write('fw3/local.nft', 'wan of fw3');
    expect(await loadedOn('fw3', ruleset)).toBe('wan of fw3\nport 1\n');
  });

  it("gives an unreachable firewall no other firewall's files", async () => {
    reset();
    rmSync(join(root, 'fw2/local.nft'));
    expect(await loadedOn('fw2', await propose(sourcesOf(['fw1'])))).toBe('port 1\n');
  });

  it('has only the digest of a file that does not fit', async () => {
    reset();
    const large = () => Array.from({ length: 80_000 }, () => crypto.randomUUID()).join('\n');
    const text = large();
    for (const it of ['fw1', 'fw2']) write(`${it}/set.nft`, text);
    const first = await propose();
    expect(JSON.stringify(first).length).toBeLessThan(10_000);
    expect(await loadedOn('fw1', first)).toContain(text.slice(-100));
    write('fw1/set.nft', 'other');
    expect([...(await rollBack(first)).errors.keys()]).toEqual(['fw1']);
  }, 30_000);

  it('of release 0.6.0 can be rolled back to, with the present files', async () => {
    reset();
    const { ruleset, warnings, errors } = await rollBack(await rulesetOf('include "*.nft"'));
    expect(await loadedOn('fw1', ruleset)).toBe('wan of fw1\nport 1\n');
    expect(warnings).toEqual([expect.stringMatching(/no record .*: local.nft, ports.nft$/)]);
    expect(errors.size).toBe(0);
  });
});
