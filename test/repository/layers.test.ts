import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { describe, expect, it } from 'vitest';

const root = join(import.meta.dirname, '..', '..');

/** The kernel's constants: the one part of netlink that loads no native code. */
const constants = '@raftwall/netlink/constants';

/**
 * Who may import whom (docs/internals/architecture.md); a package that is not named here may not exist. A subpath allows
 * only that subpath.
 */
const layers: Readonly<Record<string, readonly string[]>> = {
  'raft-ts': [],
  '@raftwall/netlink': [],
  '@raftwall/flow-table': [constants],
  '@raftwall/keepalived': [],
  '@raftwall/replicator': ['raft-ts', '@raftwall/flow-table', constants],
  '@raftwall/admin-api': ['@raftwall/replicator', constants],
  '@raftwall/dashboard': ['@raftwall/admin-api'],
  '@raftwall/daemon': [
    'raft-ts',
    '@raftwall/netlink',
    '@raftwall/flow-table',
    '@raftwall/replicator',
    '@raftwall/keepalived',
    '@raftwall/admin-api',
    '@raftwall/dashboard',
  ],
  '@raftwall/cli': [
    '@raftwall/admin-api',
    '@raftwall/daemon',
    '@raftwall/keepalived/conf',
    constants,
  ],
  '@raftwall/lab': ['*'],
  bench: ['*'],
};

/** Outside things that exactly one file, or the files below one folder, may touch. */
const touches: readonly (readonly [specifier: string, place: string])[] = [
  ['koffi', 'packages/netlink/src/socket/libc.ts'],
  ['level', 'packages/flow-table/src/checkpoint'],
  ['fastify', 'packages/admin-api/src/'],
  ['prom-client', 'packages/admin-api/src/'],
  ['@raftwall/replicator/schemas', 'packages/admin-api/src/routes/'],
  ['pino', 'packages/daemon/src/runtime/logger.ts'],
  ['uplot', 'packages/dashboard/src/page/raft/charts.ts'],
  ['yaml', 'packages/'],
];

interface SourceFile {
  readonly path: string;
  readonly package: string;
  readonly text: string;
  readonly imports: readonly string[];
}

function packageNames(): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const folder of readdirSync(join(root, 'packages'))) {
    const manifest = JSON.parse(
      readFileSync(join(root, 'packages', folder, 'package.json'), 'utf8'),
    );
    names.set(folder, manifest.name);
  }
  return names;
}

function sourceFiles(): readonly SourceFile[] {
  return [...packageNames()].flatMap(([folder, name]) => {
    const source = join(root, 'packages', folder, 'src');
    return readdirSync(source, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .map((file) => read(join(source, file), name));
  });
}

function read(file: string, packageName: string): SourceFile {
  const text = readFileSync(file, 'utf8');
  const found = text.matchAll(/(?:from|import)\s*\(?\s*'([^']+)'/g);
  const imports = [...found].map((match) => match[1] ?? '');
  return { path: relative(root, file), package: packageName, text, imports };
}

const files = sourceFiles();
const ours = new Set(packageNames().values());
const ownerOf = (specifier: string): string =>
  specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/');

type Import = readonly [from: string, to: string];

/** Imports between the files of one package, those of types included. */
const localImports: readonly Import[] = files.flatMap(({ path, imports }) =>
  imports.filter((it) => it.startsWith('.')).map((it): Import => [path, join(dirname(path), it)]),
);

/** raft-ts declares its basic types in `core/`. `errors.ts` and `ports.ts` build on them, and the rest of `core/` on those. */
const ownUnits = ['packages/raft-ts/src/core/types.ts', 'packages/raft-ts/src/core/message.ts'];

/** The folder below `src/` that holds a file. A file directly in `src/` is a unit by itself. */
const unitOf = (path: string): string =>
  ownUnits.includes(path) ? path : path.split('/').slice(0, 4).join('/');

/** The imports that are part of a circle, when files are grouped by `groupOf`. */
function circular(imports: readonly Import[], groupOf: (path: string) => string): string[] {
  const crossing = imports.filter(([from, to]) => groupOf(from) !== groupOf(to));
  const targets = new Map<string, Set<string>>();
  for (const [from, to] of crossing) {
    targets.set(groupOf(from), (targets.get(groupOf(from)) ?? new Set<string>()).add(groupOf(to)));
  }
  const reaches = (start: string, goal: string): boolean => {
    const reached = new Set([start]);
    for (const group of reached) for (const next of targets.get(group) ?? []) reached.add(next);
    return reached.has(goal);
  };
  return crossing
    .filter(([from, to]) => reaches(groupOf(to), groupOf(from)))
    .map(([from, to]) => `${from} imports ${to}`);
}

const replicatorImports = localImports.filter(([from]) => from.startsWith('packages/replicator/'));

/** Each wing of the replicator imports only from those before it. */
const wings = [
  'base',
  'cluster',
  'replication',
  'views',
  'health',
  'moves',
  'operator',
  'wiring',
  'index.ts',
];

describe('the wings of the replicator', () => {
  const placeOf = (path: string): number => wings.indexOf(path.split('/')[3] ?? '');

  it('are all that its top level has', () => {
    const topLevel = readdirSync(join(root, 'packages/replicator/src'));
    expect(topLevel.sort()).toEqual([...wings].sort());
  });

  it('import in their order, so that replication knows nothing of health or moves', () => {
    expect(replicatorImports.filter(([from, to]) => placeOf(to) > placeOf(from))).toEqual([]);
  });
});

describe('circles', () => {
  it('no file is in a circle of imports', () => {
    expect(circular(localImports, (path) => path)).toEqual([]);
  });

  it('the folders of a package import in one direction', () => {
    expect(circular(localImports, unitOf)).toEqual([]);
  });

  it('all folders of the replicator do so too', () => {
    expect(replicatorImports).not.toEqual([]);
    // The role's steps and the policies of its modes are one state machine.
    const folderOf = (path: string): string => dirname(path).replace(/\/role\/modes$/, '/role');
    expect(circular(replicatorImports, folderOf)).toEqual([]);
  });

  it('a circle of folders is found, also if its files form none', () => {
    const imports: readonly Import[] = [
      ['packages/p/src/a/one.ts', 'packages/p/src/b/one.ts'],
      ['packages/p/src/b/two.ts', 'packages/p/src/top.ts'],
      ['packages/p/src/top.ts', 'packages/p/src/a/two.ts'],
      ['packages/p/src/index.ts', 'packages/p/src/top.ts'],
    ];
    expect(circular(imports, (path) => path)).toEqual([]);
    expect(circular(imports, unitOf)).toHaveLength(3);
  });
});

describe('layers', () => {
  it('every package has its place', () => {
    expect([...ours].sort()).toEqual(Object.keys(layers).sort());
  });

  it('only the planner makes a flow command', () => {
    const makers = files.filter(
      ({ path, text }) => path.includes('replicator/src/') && /\bas Command\b/.test(text),
    );
    expect(makers.map(({ path }) => path)).toEqual([
      'packages/replicator/src/replication/data-thread/planner/plan.ts',
    ]);
  });

  it('one file of the replicator writes flows to the kernel', () => {
    const writers = files.filter(
      ({ package: name, text }) =>
        name === '@raftwall/replicator' && /(kernel\.execute|\.newBatch)\(/.test(text),
    );
    expect(writers.map(({ path }) => path)).toEqual([
      'packages/replicator/src/replication/data-thread/flow-batch.ts',
    ]);
  });

  it("one file of the replicator changes a row's flags", () => {
    const writers = files.filter(
      ({ package: name, text }) =>
        name === '@raftwall/replicator' && text.includes('setLocalFlags'),
    );
    expect(writers.map(({ path }) => path)).toEqual([
      'packages/replicator/src/replication/flows/row-flags.ts',
    ]);
  });

  it('imports go the allowed way only', () => {
    const wrong = files.flatMap((file) => {
      const allowed = layers[file.package] ?? [];
      return file.imports
        .filter((specifier) => !allowed.includes(specifier))
        .map(ownerOf)
        .filter((owner) => ours.has(owner) && owner !== file.package)
        .filter((owner) => !allowed.includes(owner) && !allowed.includes('*'))
        .map((owner) => `${file.path} imports ${owner}`);
    });
    expect(wrong).toEqual([]);
  });

  it('the command line and the dashboard use nothing of the API but its client', () => {
    const wrong = files.filter(
      ({ package: name, imports }) =>
        ['@raftwall/cli', '@raftwall/dashboard'].includes(name) &&
        imports.some((it) => it.startsWith('@raftwall/admin-api') && !it.endsWith('/client')),
    );
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  it('the command line uses nothing of the daemon but its configuration, setup, host checks and includes', () => {
    const wrong = files.filter(
      ({ package: name, imports }) =>
        name === '@raftwall/cli' &&
        imports.some((it) => /^@raftwall\/daemon(?!\/(config|setup|host-checks|rules)$)/.test(it)),
    );
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  it('nothing imports lab or bench, but bench the lab that it measures in', () => {
    const wrong = files.filter(
      ({ package: name, imports }) =>
        name !== 'bench' &&
        imports.some(
          (it) => ['@raftwall/lab', 'bench'].includes(ownerOf(it)) && ownerOf(it) !== name,
        ),
    );
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  it('each outside thing is touched in one place', () => {
    const wrong = files.flatMap((file) =>
      touches
        .filter(
          ([specifier, place]) => file.imports.includes(specifier) && !file.path.startsWith(place),
        )
        .filter(() => !file.path.startsWith('packages/bench/'))
        .map(([specifier]) => `${file.path} imports ${specifier}`),
    );
    expect(wrong).toEqual([]);
  });

  it('the core of raft-ts has no clock, no randomness and no I/O', () => {
    const impure =
      /\bnode:|\bDate\b|Math\.random|setTimeout|setInterval|setImmediate|\bprocess\b|\bconsole\b/;
    const code = (text: string): string => text.replace(/\/\*[\s\S]*?\*\/|\/\/.*/g, '');
    const wrong = files.filter(
      ({ path, text }) => path.startsWith('packages/raft-ts/src/core/') && impure.test(code(text)),
    );
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  it("the kernel's constants, and the daemon's configuration, load no native code", () => {
    const module = files.find(({ path }) => path === 'packages/netlink/src/constants.ts');
    expect(module?.imports).toEqual([]);
    const wrong = files.filter(
      ({ path, imports }) =>
        /^packages\/daemon\/src\/(config|health\/(host|config|kernel|ruleset))\//.test(path) &&
        imports.includes('@raftwall/netlink'),
    );
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  it('the replicator takes only types from its schemas, so that only the API loads typebox', () => {
    const loadsSchema = /^(import|export) (?!type )[^;]*'[^']*(typebox|schema[^'/]*)';/m;
    const loaders = files.filter(
      ({ package: name, text }) => name === '@raftwall/replicator' && loadsSchema.test(text),
    );
    expect(loaders).not.toEqual([]);
    expect(loaders.map(({ path }) => path).filter((it) => !/schema[^/]*$/.test(it))).toEqual([]);
  });

  it('no file is a bag of helpers', () => {
    const bags = files.filter(({ path }) => /\/(utils?|helpers?|misc|common)\.ts$/.test(path));
    expect(bags.map(({ path }) => path)).toEqual([]);
  });
});
