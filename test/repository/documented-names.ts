import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

/** A name, and the part of the documentation that has it: `['cli.md flows', '--limit']`. */
type Name = readonly [place: string, name: string];

/** Other tests check that these pages are what the code generates. */
const REFERENCE_PAGES = ['api.md', 'cli.md', 'config.md', 'metrics.md'];
const LIBRARIES = ['flow-table', 'netlink', 'raft-ts'];

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');
const codeSpans = (text = ''): string[] => Array.from(text.matchAll(/`([^`]+)`/g), ([, it]) => it!);

/** The text of a release's `documented-names.txt`: a line for each place. @param tree its built checkout */
export function documentedNames(tree: string): string {
  const shown = LIBRARIES.flatMap((library) => {
    const words = codeWords(read(tree, 'packages', library, 'README.md'));
    const isShown = (name: string): boolean => name.match(/\w+/g)!.every((it) => words.has(it));
    return libraryNames(tree, library).filter(([, name]) => isShown(name));
  });
  const places = new Map<string, Set<string>>();
  for (const [place, name] of [...programNames(tree), ...shown])
    places.set(place, (places.get(place) ?? new Set<string>()).add(name));
  return Array.from(places, ([place, names]) => `${place}: ${[...names].join(', ')}\n`).join('');
}

/** The names in a `documented-names.txt` that a built checkout lacks. */
export function missingNames(recorded: string, tree: string): string[] {
  const offered = [...programNames(tree), ...LIBRARIES.flatMap((it) => libraryNames(tree, it))];
  const present = new Set(offered.map(([place, name]) => `${place}: ${name}`));
  return Array.from(recorded.matchAll(/^(.+?): (.+)$/gm))
    .flatMap(([, place, names]) => names!.split(', ').map((name) => `${place}: ${name}`))
    .filter((it) => !present.has(it));
}

function programNames(tree: string): Name[] {
  const manual = read(tree, 'docs/man/raftwalld.8').replaceAll('\\-', '-');
  const flags = manual.match(/(?<=^\.B (-\w, )?)-[\w-]+/gm) ?? [];
  return [
    ...REFERENCE_PAGES.flatMap((page) => [...pageNames(page, read(tree, 'docs/reference', page))]),
    ...flags.map((flag): Name => ['raftwalld.8', flag]),
  ];
}

/** Commands and routes are headings. All other names are in tables. */
function* pageNames(page: string, text: string): Generator<Name> {
  let [section, place] = [page, page];
  for (const line of text.split('\n')) {
    const [, marks, heading] = /^(##+) (.+?)(?: [<[].*)?$/.exec(line) ?? [];
    if (heading !== undefined) {
      section = marks === '###' ? `${page} ${heading}` : page;
      place = section;
      if (marks === '###') yield [page, heading];
    }
    const [, body] = /^(Request|Response) \(/.exec(line) ?? [];
    if (body !== undefined) place = `${section} ${body.toLowerCase()}`;
    if (line.startsWith('| `')) for (const name of rowNames(page, line)) yield [place, name];
  }
}

/** A metric has its type and each label after its name. A flag is without its placeholder. */
function rowNames(page: string, row: string): string[] {
  const [, first, type, labels] = row.split('|');
  const names = codeSpans(first).map((it) => it.split(' ')[0]!);
  if (page !== 'metrics.md') return names;
  return [`${names[0]}:${type!.trim()}`, ...codeSpans(labels).map((it) => `${names[0]}{${it}}`)];
}

/** The words in a README's examples, apart from their comments, and in its code spans. */
function codeWords(readme: string): Set<string> {
  const parts = readme.split('```');
  const examples = parts.filter((it) => /^(js|ts)\n/.test(it));
  const prose = parts.filter((_, at) => at % 2 === 0);
  const code = [...examples, ...prose.flatMap((it) => codeSpans(it))].join('\n');
  return new Set(code.replaceAll(/\/\/.*|\/\*.*?\*\//g, '').match(/\w+/g));
}

/**
 * A library's exports, and their members as `Type.member`. A README also uses members of types that it does not name, such as
 * options, so those of the main entry point are there as `.member` too.
 */
function libraryNames(tree: string, library: string): Name[] {
  const directory = join(tree, 'packages', library);
  const { name, exports } = JSON.parse(read(directory, 'package.json'));
  const entries = Object.keys(exports).filter((it) => exports[it].types && it !== './internal');
  const fileOf = (entry: string): string => join(directory, exports[entry].types);
  const options = { noLib: true, types: [], module: ts.ModuleKind.NodeNext };
  const program = ts.createProgram(entries.map(fileOf), options);
  const checker = program.getTypeChecker();

  function namesOf(exported: ts.Symbol): string[] {
    const isAlias = exported.flags & ts.SymbolFlags.Alias;
    const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
    const members = [checker.getDeclaredTypeOfSymbol(symbol), checker.getTypeOfSymbol(symbol)]
      .flatMap((type) => type.getProperties())
      .filter((member) => /^[a-z]\w*$/i.test(member.name));
    return [exported.name, ...members.map((it) => `${exported.name}.${it.name}`)];
  }

  return entries.flatMap((entry) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(fileOf(entry))!)!;
    const names = checker.getExportsOfModule(module).flatMap(namesOf);
    const members = entry === '.' ? names.flatMap((it) => it.match(/\..+/) ?? []) : [];
    return [...names, ...members].map((it): Name => [join(name, entry), it]);
  });
}
