import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '..', '..');
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');

/** The codes that begin a row or an item of the rules, such as K9. */
const codes = new Set(read('docs/internals/rules.md').match(/(?<=^[|*\- ]+)[A-Z]\d+\b/gm));

/** A known code, or any code after the word "rule". */
function codesIn(text: string): string[] {
  const found = [...text.matchAll(/(?<![\w-])(rules? )?([A-Z]\d{1,2})(?![\w-])/gi)];
  return found.filter(([, rule, code = '']) => rule || codes.has(code)).map(([it]) => it);
}

function filesOf(...patterns: string[]): string[] {
  const args = ['ls-files', '-co', '--exclude-standard', '--', ...patterns];
  const listed = execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim().split('\n');
  return listed.filter((file) => existsSync(join(ROOT, file)));
}

function inText(file: string): string[] {
  const lines = read(file).split('\n');
  return lines.flatMap((line, at) => codesIn(line).map((code) => `${file}:${at + 1}: ${code}`));
}

/** Comments are for developers; any string may reach an operator. */
function inStrings(file: string, text: string = read(file)): string[] {
  if (codesIn(text).length === 0) return [];
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest);
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) {
      const line = source.getLineAndCharacterOfPosition(node.getStart(source)).line + 1;
      found.push(...codesIn(node.text).map((code) => `${file}:${line}: ${code}`));
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return found;
}

it('finds codes in strings and templates, but not in comments or other names', () => {
  expect(codes.size).toBeGreaterThan(30);
  const sample = ['// rule K1', "warn('no room (K9)');", `fail(\`\${G1} in H2, rule Z99\`);`];
  expect(inStrings('a.ts', [...sample, "use('G1 VI_1 IPv4');"].join('\n'))).toEqual([
    'a.ts:2: K9',
    'a.ts:3: rule Z99',
  ]);
});

it('no message, help, metric, API description or dashboard text has a rule code', () => {
  const notShipped = [':!packages/lab', ':!packages/bench', ':!packages/*/src/testing/*'];
  const sources = filesOf('packages/*/src/*.ts', ...notShipped);
  expect(sources.length).toBeGreaterThan(300);
  expect(sources.flatMap((file) => inStrings(file))).toEqual([]);
});

it('no page for operators and no sample file has a rule code', () => {
  const files = filesOf(
    ...['README.md', 'SECURITY.md', 'CHANGELOG.md', 'deploy', 'docs/*.md', 'docs/man'],
    ...['packages/dashboard/*.html', ':!docs/internals', ':!docs/adr'],
  );
  expect(files.length).toBeGreaterThan(50);
  expect(files.flatMap(inText)).toEqual([]);
});
