/**
 * @typedef {object} Suite Test files that one vitest process runs.
 * @property {string} name
 * @property {string[]} [projects] Of `vitest.config.ts`. Default: the one with the suite's name.
 * @property {string[]} [only] Limits it to the files whose path contains one of these.
 * @property {string[]} [except] Leaves out the files whose path contains one of these.
 * @property {true} [beyondGate] Leaves out the files of which the gate already runs everything.
 * @property {string[]} [tools] Scripts in `scripts/platforms` that install the programs that it needs.
 * @property {string[]} [platform] The command that starts vitest.
 * @property {string[]} [flags] Of vitest.
 * @property {true | string[]} [alone] All its files, or these, fill the cores or have time bounds. Nothing runs beside them.
 * @property {true} [hasPriority] Its daemons have the CPU priority of the systemd unit, and would starve those of an ordinary lab.
 * @property {true} [hasOwnClock] Its time is simulated, so it can run on the CPU time that the labs leave unused.
 *
 * @typedef {Record<string, Suite[]>} Parts
 */

/** @type {(packages: string) => string[]} */
const fromDebian13 = (packages) => ['scripts/platforms/debian-13.sh', packages];
const onDebian13 = ['env', 'RAFTWALL_WALK_SUITE=trixie'];
const onOldKernel = ['scripts/platforms/debian-kernel.sh'];
/** @type {Omit<Suite, 'name'>} */
const inGuest = { platform: onOldKernel, alone: true };
/**
 * In real time, an emulated CPU is too slow for a cluster to keep its quorum.
 * @type {Omit<Suite, 'name'>}
 */
const clusterInGuest = { platform: [...onOldKernel, '--own-clock'], hasOwnClock: true };
const unitProjects = ['unit', 'in-memory', 'isolated', 'contract'];
const kernelProjects = ['kernel', 'slow-kernel'];
const routingFiles = {
  projects: ['routed'],
  only: ['routing-daemons'],
  tools: ['routing-daemons'],
};
/** @type {Omit<Suite, 'name'>} */
const bootFiles = { projects: ['boot'], tools: ['routing-daemons'], hasPriority: true };
const testCase = { projects: ['cluster'], only: ['test-case'] };

/** Variations of subjects that faster files test too. */
const longUnitFiles = ['role-scenarios', 'lost-address', 'outsiders', 'redial', 'site-scripts'];

/** @type {Suite[]} */
const gateSuites = [
  { name: 'unit', projects: unitProjects, except: longUnitFiles },
  { name: 'sim', except: ['sim/replay'] },
  { name: 'cluster' },
  { name: 'parity', only: ['one-firewall'] },
  { name: 'rules', only: ['rules/sequences'] },
  { name: 'kernel', except: ['ruleset-watch', 'capture-fixtures'] },
  { name: 'release', only: ['stored-data'] },
  {
    name: 'dashboard',
    only: [
      'browser/page',
      'browser/token',
      'browser/stale',
      'browser/answers',
      'browser/documentation',
    ],
  },
  { name: 'process', only: ['chaos-of-three', 'partitions'] },
  { name: 'core', flags: ['--coverage'] },
];

/**
 * The gate's suites keep both cores busy, so each runs alone.
 * @param {Suite} suite
 * @returns {Suite}
 */
function inGate(suite) {
  return { ...suite, alone: true, flags: [...(suite.flags ?? []), '--tagsFilter=!long'] };
}

/** @type {Parts} */
export const gateParts = Object.fromEntries(
  gateSuites.map((suite) => [suite.name, [inGate(suite)]]),
);

/**
 * The longer suites of a part come first, so that all lanes end at about the same time.
 * @type {Parts}
 */
export const longParts = {
  simulate: [
    {
      name: 'sim',
      projects: ['sim', 'broken-rules'],
      only: ['packages/raft-ts'],
      hasOwnClock: true,
    },
    { name: 'histories', projects: ['sim'], only: ['packages/replicator'], hasOwnClock: true },
    {
      name: 'routed-sim',
      projects: ['broken-rules'],
      only: ['packages/replicator'],
      hasOwnClock: true,
    },
    { name: 'mutation', projects: ['guards', 'mutants'], alone: true },
    {
      name: 'unit',
      projects: [...unitProjects, 'core'],
      except: ['keepalived-meaning', 'test/repository'],
      beyondGate: true,
      alone: true,
    },
    { name: 'process' },
    { name: 'meaning', projects: ['unit'], only: ['keepalived-meaning'] },
  ],
  faults: [
    { name: 'lab', alone: ['mistakes'] },
    { name: 'matrix', projects: ['faults'] },
    { name: 'failover', alone: ['planned', 'modes', 'sync', 'busy-host'] },
    { name: 'reach', tools: ['routing-daemons'], alone: ['broken-master'] },
    { name: 'moves', alone: ['full-cores'] },
    { name: 'restore', tools: ['routing-daemons'] },
    { name: 'ended' },
    { name: 'cluster', only: ['fault-families', 'test/deploy'], alone: true },
    { name: 'verdict', only: ['random-faults'], alone: true },
    { name: 'layouts', alone: ['fast', 'links'] },
    {
      name: 'kernel',
      projects: kernelProjects,
      beyondGate: true,
      alone: ['arrival-budget', 'held-traffic'],
    },
  ],
  sites: [
    { name: 'catalogue', projects: ['sites'] },
    {
      name: 'steering',
      tools: ['routing-daemons', 'real-clients'],
      alone: ['faults', 'traffic', 'interfaces'],
    },
    { name: 'routed', tools: ['routing-daemons'], alone: ['ecmp', 'drill'] },
    { name: 'parity' },
    { name: 'front-ends', tools: ['front-ends'], platform: fromDebian13('suricata') },
    { name: 'shared', tools: ['site-tools'], alone: ['settings'] },
    { name: 'rules', tools: ['site-tools'] },
  ],
  operate: [
    { name: 'setup', alone: ['planned-work'] },
    { name: 'release', alone: ['stored-data'] },
    { name: 'remedies' },
    // A busy machine raises real alerts about its disk and its CPU.
    { name: 'alerts', tools: ['monitoring'], alone: true },
    { name: 'dashboard', alone: ['packages/dashboard'] },
  ],
  endure: [
    { name: 'load', alone: true },
    { name: 'full-cores', projects: ['verdict'], only: ['no-false-takeover'], alone: true },
    { name: 'soak' },
    { name: 'quiet', projects: ['verdict'], only: ['no-false-alarm'], alone: true },
  ],
  boot: [
    { name: 'boot-12', ...bootFiles },
    { name: 'boot-13', ...bootFiles, platform: onDebian13 },
  ],
  packages: [
    { name: 'walk', tools: ['site-tools'], hasPriority: true },
    // It rebuilds this checkout.
    { name: 'install', alone: true },
    {
      name: 'walk-13',
      projects: ['walk'],
      only: ['newcomer', 'own-tools', 'second-day', 'trial'],
      tools: ['site-tools'],
      platform: onDebian13,
      hasPriority: true,
    },
    { name: 'package', alone: true },
  ],
  'new-programs': [
    {
      name: 'rules-new-nft',
      projects: ['rules'],
      only: [
        'rules/sequences',
        'rules/kernel-as-it-was',
        'rules/run-time-elements',
        'rules/checks',
        'rules/drift',
        'rules/other-programs',
      ],
      tools: ['site-tools'],
      platform: fromDebian13('nftables'),
    },
    {
      name: 'old-nft',
      projects: ['kernel'],
      only: ['session-counter'],
      platform: ['scripts/platforms/old-nft.sh'],
    },
    { name: 'nft-versions', platform: fromDebian13('nftables') },
    { name: 'debian-13', ...routingFiles, platform: fromDebian13('frr,bird2') },
    { name: 'bird-3', ...routingFiles, platform: fromDebian13('bird3') },
    { name: 'new-keepalived', platform: fromDebian13('keepalived') },
    { name: 'node-22', ...testCase, platform: ['scripts/platforms/node.sh', '22'], alone: true },
    { name: 'node-24', ...testCase, platform: ['scripts/platforms/packaged-node.sh'], alone: true },
  ],
  'old-kernel': [
    {
      name: 'debian-kernel',
      ...inGuest,
      projects: kernelProjects,
      only: ['packages/netlink', 'packages/keepalived', 'packages/cli'],
    },
    {
      name: 'debian-daemon',
      ...inGuest,
      projects: kernelProjects,
      only: ['packages/daemon'],
      except: ['link-local'],
    },
    {
      name: 'debian-link-local',
      ...clusterInGuest,
      projects: ['slow-kernel'],
      only: ['link-local'],
    },
    { name: 'interfaces', ...clusterInGuest },
    {
      name: 'debian-sets',
      ...clusterInGuest,
      projects: ['shared'],
      only: ['sets'],
      tools: ['site-tools'],
    },
    { name: 'flowtable', ...clusterInGuest },
    {
      name: 'debian-sip',
      ...clusterInGuest,
      projects: ['lab', 'failover'],
      only: ['testcase/helpers', 'sip-registration'],
    },
    {
      name: 'new-nft',
      ...inGuest,
      projects: ['kernel'],
      only: ['saved-ruleset'],
      platform: [...fromDebian13('nftables'), ...onOldKernel],
    },
  ],
};

/**
 * The parts that repeat tests on another platform, and the paths that can change their results.
 * A run without names has such a part only for a release, or when one of its paths has changed.
 * @type {Record<string, string[]>}
 */
export const platformInputs = {
  boot: [
    'deploy/systemd',
    'deploy/packages',
    'packages/daemon/src/offline',
    'packages/daemon/src/runtime',
    'packages/lab/test/walk',
  ],
  packages: [
    'deploy',
    'README.md',
    'docs/install.md',
    'docs/tutorial.md',
    'package-lock.json',
    'packages/lab/test/walk',
    'packages/raft-ts/README.md',
    'test/install',
    'test/package',
  ],
  'new-programs': [
    'deploy/routing',
    'packages/daemon/src/kernel/counting-rules.ts',
    'packages/daemon/src/managed-rules',
    'packages/daemon/src/rules',
    'packages/keepalived/src',
    'packages/lab/test/platform',
    'package-lock.json',
    'scripts/platforms',
  ],
  'old-kernel': [
    'packages/daemon/src/host',
    'packages/daemon/src/kernel',
    'packages/daemon/src/sets',
    'packages/daemon/src/steering',
    'packages/lab/test/platform',
    'packages/netlink',
    'scripts/platforms',
  ],
};

/**
 * It depends on chance, so it belongs to no part, and runs only by its name.
 * @type {Suite}
 */
const newSeeds = {
  name: 'new-seeds',
  projects: ['sim'],
  only: ['replicator/test/sim/simulator'],
  platform: ['env', `RAFTWALL_NEW_SEEDS=${process.env['RAFTWALL_NEW_SEEDS'] ?? 12_000}`],
  hasOwnClock: true,
};

/**
 * @param {string} name Of one of `parts`, of a long part, or of a suite in that.
 * @param {Parts} parts
 * @returns {Suite[]} Empty for an unknown name.
 */
export function suitesNamed(name, parts) {
  const owner = [parts, longParts].find((it) => Object.hasOwn(it, name));
  if (owner !== undefined) return owner[name];
  return [...Object.values(longParts).flat(), newSeeds].filter((suite) => suite.name === name);
}
