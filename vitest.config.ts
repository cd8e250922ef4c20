import { availableParallelism } from 'node:os';
import { defineConfig, type TestProjectConfiguration } from 'vitest/config';
import { slowdown } from './packages/daemon/test/support/slowdown.ts';

/** Against tests that hang: a busy machine must not end one that only takes its time. */
const patient = {
  testTimeout: 60_000,
  hookTimeout: 60_000,
  // vitest's own limit is a second.
  expect: { poll: { timeout: 30_000 } },
};

/** By itself vitest leaves a core to itself, of two. */
const onAllCores = { maxWorkers: '100%' };

/** Node.js loads built packages by itself, which is faster than through Vite. */
const builtAsIs = { server: { deps: { external: [/\/packages\/[^/]+\/dist\//] } } };

/** The files share their processes: to load and compile the code again for each takes up to half of the time. */
const sharing = {
  ...patient,
  // A third of their time is spent waiting for timers and disks.
  maxWorkers: availableParallelism() + 1,
  ...builtAsIs,
  isolate: false,
  setupFiles: ['test/restore-globals.ts'],
};

/** Each file may use all cores. */
const simulated = { ...builtAsIs, fileParallelism: false, testTimeout: 900_000 };

/** The tests that follow the Raft algorithm, and do not merely run through it. `core-alone` runs the built package. */
const CORE = [
  'packages/raft-ts/test/{paper,golden,bugs}/**/*.test.ts',
  'packages/raft-ts/test/unit/core-!(alone).test.ts',
];
/** Whole clusters in memory, without sockets or real timers. */
const IN_MEMORY = ['packages/replicator/test/unit/**/*.test.ts'];
/** These replace modules or inspect their process, so each needs its own. */
const ISOLATED = [
  'packages/daemon/test/unit/{large-ruleset,netlink-kernel}.test.ts',
  'packages/flow-table/test/unit/flow-record.test.ts',
  'packages/raft-ts/test/unit/storage/{storage-failure,synced-writes}.test.ts',
  'packages/raft-ts/test/unit/transport/transport-{codec,decoders}.test.ts',
];
/** Several daemons start several times in these, they wait for real timers, or they send floods. */
const SLOW_KERNEL = [
  'packages/{daemon,cli}/test/kernel/{backup,link-local,one-member,own-rules,pki,user-namespace}.test.ts',
  'packages/daemon/test/kernel/{control-protocols,partial-listings,peer-links,set-updates,set-bans,lone-sets}.test.ts',
  'packages/cli/test/kernel/real-conntrackd.test.ts',
  'packages/netlink/test/kernel/{arrival-budget,held-traffic}.test.ts',
  'packages/keepalived/test/kernel/keepalived.test.ts',
];
/** The variants of the test case that run in the gate: they cover the most for their time. */
const QUICK_LAB = ['testcase/replication-modes.test.ts', 'deploy/**/*.test.ts'];
const LOAD = [
  'testcase/{api-load,cold-burst,costly-requests,churn,overload,standby-stopped,failover-100k}.test.ts',
];
const FAULTS = ['failover/faults.test.ts'];
const SOAK = ['failover/soak.test.ts'];
const BOOT = ['walk/{reboot,boot-rules}.test.ts'];
const BUILD_PACKAGES = ['walk/build-packages.ts'];
const BROKEN_RULES = ['packages/*/test/sim/{broken-rules,removed-guards}.test.ts'];

/** Tests against the real kernel, one file at a time. */
function kernel(name: string, include: string[], exclude: string[] = []): TestProjectConfiguration {
  return {
    test: {
      name,
      include,
      exclude,
      ...patient,
      ...builtAsIs,
      pool: 'forks',
      fileParallelism: false,
      testTimeout: 120_000 * slowdown,
    },
  };
}

/** Tests with whole firewalls, one file at a time. The patterns are below `packages/lab/test`. */
function lab(
  name: string,
  include: readonly string[],
  exclude: readonly string[] = [],
  globalSetup: readonly string[] = [],
): TestProjectConfiguration {
  const below = (pattern: string): string => `packages/lab/test/${pattern}`;
  return {
    test: {
      name,
      include: include.map(below),
      exclude: exclude.map(below),
      globalSetup: globalSetup.map(below),
      expect: patient.expect,
      ...builtAsIs,
      pool: 'forks',
      fileParallelism: false,
      testTimeout: 300_000,
      hookTimeout: 120_000 * slowdown,
    },
  };
}

/** Tests of one package import its sources; other packages are seen as built, so `npm run build` comes first. */
export default defineConfig({
  test: {
    tags: [{ name: 'long', description: 'Too slow for the gate, which leaves it out.' }],
    // For `--project core --coverage`.
    coverage: {
      provider: 'v8',
      include: ['packages/raft-ts/src/core/**/*.ts'],
      // Types alone, and exports.
      exclude: ['packages/raft-ts/src/core/{index,message,ready}.ts'],
      reporter: ['text'],
      reportOnFailure: true,
      thresholds: { branches: 97, statements: 97, functions: 97, lines: 97 },
    },
    projects: [
      {
        test: {
          name: 'unit',
          include: ['packages/*/test/unit/**/*.test.ts', 'test/repository/**/*.test.ts'],
          exclude: [...CORE, ...IN_MEMORY, ...ISOLATED],
          ...sharing,
        },
      },
      {
        test: {
          name: 'in-memory',
          include: IN_MEMORY,
          ...sharing,
          // These tests are too short to repay the compiler's inlining.
          execArgv: ['--no-turbo-inlining'],
        },
      },
      { test: { name: 'isolated', include: ISOLATED, ...sharing, isolate: true } },
      { test: { name: 'core', include: CORE, ...sharing } },
      {
        test: { name: 'contract', include: ['packages/*/test/contract/**/*.test.ts'], ...sharing },
      },
      {
        test: {
          name: 'guards',
          include: ['packages/raft-ts/test/mutation/guards.test.ts'],
          ...onAllCores,
        },
      },
      {
        test: {
          name: 'mutants',
          include: ['packages/raft-ts/test/mutation/mutants.test.ts'],
          // It starts its own workers, so it runs after `guards`.
          sequence: { groupOrder: 1 },
          testTimeout: 1_800_000,
        },
      },
      {
        test: {
          name: 'sim',
          include: ['packages/*/test/sim/**/*.test.ts'],
          exclude: BROKEN_RULES,
          ...simulated,
        },
      },
      { test: { name: 'broken-rules', include: BROKEN_RULES, ...simulated } },
      {
        test: {
          name: 'process',
          include: ['packages/*/test/process/**/*.test.ts'],
          ...patient,
          pool: 'forks',
          ...onAllCores,
          testTimeout: 120_000,
          hookTimeout: 120_000,
        },
      },
      kernel('kernel', ['packages/*/test/kernel/**/*.test.ts'], SLOW_KERNEL),
      kernel('slow-kernel', SLOW_KERNEL),
      lab('cluster', ['{gate,namespace}/**/*.test.ts', ...QUICK_LAB]),
      lab('release', ['release/**/*.test.ts']),
      lab('record-release', ['release/record.ts']),
      lab('lab', ['testcase/**/*.test.ts'], [...QUICK_LAB, ...LOAD]),
      lab('load', LOAD),
      lab('failover', ['failover/**/*.test.ts'], [...SOAK, ...FAULTS]),
      lab('faults', FAULTS),
      lab('reach', ['reach/**/*.test.ts']),
      lab('moves', ['moves/**/*.test.ts']),
      lab('ended', ['ended/**/*.test.ts']),
      lab('setup', ['setup/**/*.test.ts']),
      lab('alerts', ['alerts/**/*.test.ts']),
      lab('remedies', ['remedies/**/*.test.ts']),
      lab('sites', ['sites/**/*.test.ts']),
      lab('routed', ['routed/**/*.test.ts']),
      lab('steering', ['steering/**/*.test.ts']),
      lab('parity', ['parity/**/*.test.ts']),
      lab('restore', ['restore/**/*.test.ts']),
      lab('layouts', ['layouts/**/*.test.ts']),
      lab('shared', ['shared/**/*.test.ts']),
      lab('rules', ['rules/**/*.test.ts']),
      lab('front-ends', ['front-ends/**/*.test.ts']),
      lab('soak', SOAK),
      lab('verdict', ['verdict/**/*.test.ts']),
      lab('new-keepalived', ['platform/new-keepalived.test.ts']),
      lab('nft-versions', ['platform/nft-versions.test.ts']),
      lab('flowtable', ['platform/flowtable.test.ts']),
      lab('interfaces', ['platform/interfaces.test.ts']),
      lab('walk', ['walk/**/*.test.ts'], BOOT, BUILD_PACKAGES),
      lab('boot', BOOT, [], BUILD_PACKAGES),
      {
        test: {
          name: 'package',
          include: ['test/package/**/*.test.ts', 'packages/*/test/package/**/*.test.ts'],
          pool: 'forks',
          fileParallelism: false,
          testTimeout: 120_000,
          hookTimeout: 240_000,
        },
      },
      {
        test: {
          name: 'install',
          include: ['test/install/**/*.test.ts'],
          pool: 'forks',
          fileParallelism: false,
          testTimeout: 900_000,
          hookTimeout: 240_000,
        },
      },
      {
        test: {
          name: 'dashboard',
          include: [
            'packages/dashboard/test/browser/**/*.test.ts',
            'packages/lab/test/dashboard/**/*.test.ts',
          ],
          ...patient,
          ...builtAsIs,
          pool: 'forks',
          fileParallelism: false,
          testTimeout: 300_000,
          hookTimeout: 120_000,
        },
      },
    ],
  },
});
