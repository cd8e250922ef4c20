import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { ConfigError, parseConfig } from '@raftwall/daemon/config';
import { describe, expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '..', '..');
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');
const pages = execFileSync('git', ['ls-files', '-co', '--exclude-standard', '*.md'], {
  cwd: ROOT,
  encoding: 'utf8',
})
  .trim()
  .split('\n')
  .filter((page) => existsSync(join(ROOT, page)));

interface Block {
  readonly page: string;
  readonly line: number;
  readonly text: string;
}

/** Fenced blocks of a language, those in lists too. */
function blocksOf(language: string): Block[] {
  return pages.flatMap((page) => {
    const found = read(page).matchAll(
      new RegExp(`^( *)\`\`\`${language}\\n(.*?)^\\1\`\`\`$`, 'gms'),
    );
    return [...found].map(({ 1: indent = '', 2: text = '', index, input }) => ({
      page,
      line: input.slice(0, index).split('\n').length,
      text: text.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
    }));
  });
}

const withoutCode = (text: string): string =>
  text.replaceAll(/^ *```.*?^ *```$/gms, '').replaceAll(/`[^`\n]*`/g, '');

/** As GitHub makes them from headings. */
function anchorsOf(page: string): Set<string> {
  const headings = read(page)
    .replaceAll(/^ *```.*?^ *```$/gms, '')
    .matchAll(/^#+ (.*)$/gm);
  const seen = new Map<string, number>();
  const names = [...headings].map(([, heading = '']) => {
    const base = heading
      .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-');
    const count = seen.get(base) ?? 0;
    seen.set(base, count + 1);
    return count === 0 ? base : `${base}-${count}`;
  });
  return new Set(names);
}

/** What is wrong with a link, or null. */
function faultOf(page: string, link: string): string | null {
  if (/^[a-z]+:/.test(link)) return null;
  const [path = '', anchor] = link.split('#');
  const target = path === '' ? page : join(dirname(page), path);
  if (!existsSync(join(ROOT, target))) return `${page}: ${link}: there is no ${target}`;
  if (anchor === undefined || statSync(join(ROOT, target)).isDirectory()) return null;
  return anchorsOf(target).has(anchor) ? null : `${page}: ${link}: there is no such heading`;
}

/** What stands around a part of a configuration that a page shows, by section. */
const AROUND: Readonly<Record<string, string>> = {
  cluster: `cluster:
  name: edge
  members: [{ id: fw1, address: "10.77.0.1:7650" }, { id: fw2, address: "10.77.0.2:7650" }, { id: fw3, address: "10.77.0.3:7650" }]
  virtualAddresses: ["192.168.0.100", "192.168.1.100", "192.168.0.101", "192.168.1.101"]`,
  node: 'node: { id: fw1 }',
  peers: 'peers: { insecure: true }',
};
const OPTIONAL_SECTIONS = ['api', 'vrrp', 'capture', 'kernel', 'log', 'sets'];

/** Faults of a block that is a configuration or a part of one; blocks for other programs have none. */
function configFaults({ page, line, text }: Block): string[] {
  const sections = [...text.matchAll(/^(\w+):/gm)].map(([, name = '']) => name);
  const known = [...Object.keys(AROUND), ...OPTIONAL_SECTIONS];
  if (!sections.some((name) => known.includes(name))) return [];
  const missing = Object.keys(AROUND).filter((name) => !sections.includes(name));
  try {
    parseConfig([text, ...missing.map((name) => AROUND[name])].join('\n'));
    return [];
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return [`${page}:${line}: ${error.message}`];
  }
}

/** Options of each command, from the page that is made from the code. */
function knownCommands(): Map<string, Set<string>> {
  const commands = new Map<string, Set<string>>();
  const [head = '', ...sections] = read('docs/reference/cli.md').split(/^### /m);
  const optionsIn = (text: string): string[] =>
    [...text.matchAll(/^\| `(--[\w-]+)/gm)].map(([, name = '']) => name);
  const everywhere = optionsIn(head);
  for (const section of sections) {
    const name = (section.split('\n')[0] ?? '')
      .replaceAll(/ <[^>]*>/g, '')
      .replaceAll(/ \[[^\]]*\]/g, '');
    const ofParent = commands.get(name.split(' ')[0]!) ?? everywhere;
    commands.set(name, new Set([...ofParent, ...optionsIn(section)]));
  }
  return commands;
}

/** What is wrong with the uses of raftwall and npm in a block. */
function unknownUses({ page, line, text }: Block): string[] {
  const commands = knownCommands();
  const scripts = Object.keys(JSON.parse(read('package.json')).scripts);
  const faults: string[] = [];
  for (const [, words = ''] of text.matchAll(/^\s*raftwall +([^#>|\n]*)/gm)) {
    const plain = words.trim().split(/\s+/);
    const name = [plain.slice(0, 2).join(' '), plain[0]!].find((it) => commands.has(it));
    const options = plain.filter((word) => word.startsWith('--'));
    if (name === undefined) faults.push(`${page}:${line}: raftwall ${words}: no such command`);
    else
      for (const option of options)
        if (!commands.get(name)!.has(option))
          faults.push(`${page}:${line}: ${name} has no ${option}`);
  }
  for (const [, script = ''] of text.matchAll(/^\s*npm run ([\w:]+)(?! .*-w )/gm))
    if (!scripts.includes(script))
      faults.push(`${page}:${line}: npm run ${script}: no such script`);
  return faults;
}

describe('documents', () => {
  it('links lead to files and headings that exist', () => {
    const faults = pages.flatMap((page) => {
      const links = withoutCode(read(page)).matchAll(/\]\(([^)\s]+)\)/g);
      return [...links].map(([, link = '']) => faultOf(page, link));
    });
    expect(faults.length).toBeGreaterThan(40);
    expect(faults.filter((fault) => fault !== null)).toEqual([]);
  });

  it("an operator's page does not link to the internals", () => {
    const isForOperators = /^(README|docs\/[\w-]+|docs\/(operations|reference)\/.*)\.md$/;
    const linking = pages.filter(
      (page) => isForOperators.test(page) && /\]\([^)]*\b(internals|adr)\//.test(read(page)),
    );
    expect(linking).toEqual([]);
  });

  it('pages that messages, alerts, man pages and examples name exist, with their headings', () => {
    const pattern = '((operations|reference)/[a-z-]+|migration-[a-z-]+)\\.md(#[a-z0-9-]+)?';
    const sources = ['packages/*/src/*', 'deploy', 'docs/man', ':!*.md'];
    const links = execFileSync('git', ['grep', '-hoE', pattern, '--', ...sources], {
      cwd: ROOT,
      encoding: 'utf8',
    })
      .trim()
      .split('\n');
    expect(links.length).toBeGreaterThan(50);
    expect(links.flatMap((link) => faultOf('docs/README.md', link) ?? [])).toEqual([]);
  });

  it('the packaged manual has its index, and its links stay inside it', ({ onTestFinished }) => {
    const directory = mkdtempSync(join(tmpdir(), 'raftwall-manual-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const manual = relative(ROOT, join(directory, 'share/doc/raftwall'));
    execFileSync(
      'bash',
      ['-ec', 'source deploy/packages/tree.sh; documents "$0/share"', directory],
      { cwd: ROOT },
    );
    const packaged = readdirSync(join(ROOT, manual), { recursive: true })
      .filter((it) => it.endsWith('.md'))
      .map((it) => join(manual, it));
    const faults = packaged.flatMap((page) =>
      [...withoutCode(read(page)).matchAll(/(?:\]\(|src(?:set)?=")([^)"\s]+)/g)].map(([, link]) =>
        faultOf(page, link),
      ),
    );
    expect(faults.length).toBeGreaterThan(400);
    expect(faults.filter((fault) => fault !== null)).toEqual([]);
    expect(read(join(manual, 'README.md'))).toMatch(
      /^# raftwall manual.*\(overview.md#install\).*\(examples\/ansible/s,
    );
  });

  it('pictures exist', () => {
    const found = pages.flatMap((page) =>
      [...withoutCode(read(page)).matchAll(/\b(?:src|srcset)="([^"]+)"/g)].map(([, link = '']) =>
        faultOf(page, link),
      ),
    );
    expect(found.length).toBeGreaterThan(3);
    expect(found.filter((fault) => fault !== null)).toEqual([]);
  });

  it('decisions have a number each, and what refers to one by its number finds it', () => {
    const files = pages.filter((page) => page.startsWith('docs/adr/'));
    const numbers = files.map((file) => Number(/(\d{4})-[\w-]+\.md$/.exec(file)?.[1]));
    expect(numbers).toEqual([...new Set(numbers)]);
    for (const [at, file] of files.entries()) expect(read(file)).toMatch(`# ${numbers[at]}. `);
    const references = execFileSync(
      'git',
      ['grep', '-hoE', 'ADR [0-9]+', '--', 'packages', 'docs'],
      {
        cwd: ROOT,
        encoding: 'utf8',
      },
    );
    const named = new Set(references.trim().split('\n'));
    expect(named.size).toBeGreaterThan(3);
    for (const name of named) expect(numbers).toContain(Number(name.slice(4)));
  });

  it('configurations are valid, whole or in part', () => {
    const blocks = blocksOf('yaml');
    expect(blocks.length).toBeGreaterThan(2);
    expect(blocks.flatMap(configFaults)).toEqual([]);
  });

  it('shell is sound, and its commands of raftwall exist with their options', () => {
    const blocks = blocksOf('sh');
    expect(blocks.length).toBeGreaterThan(10);
    expect(blocks.flatMap(unknownUses)).toEqual([]);
    // SC2164: at a prompt one sees that `cd` has failed.
    for (const { page, line, text } of blocks) {
      const options = { input: text, encoding: 'utf8' } as const;
      const { stdout, status } = spawnSync(
        'shellcheck',
        ['--shell=sh', '--exclude', 'SC2164', '-'],
        options,
      );
      expect(status, `${page}:${line}: ${stdout}`).toBe(0);
    }
  });
});
