import fc from 'fast-check';
import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { directoryWith } from '../support/keepalived-files.ts';
import { type PlannedFirewall, plannedFirewalls } from '../support/planned-cluster.ts';
import {
  KeepalivedModel,
  type Results,
  type Site,
  sites,
  siteText,
} from '../support/vrrp-sites.ts';

interface Conversion {
  readonly before: KeepalivedModel;
  readonly after: KeepalivedModel;
}

/** @param bits One for each check of the operator. */
const resultsOf =
  (bits: number, file = 1, alive = 1): Results =>
  (name) => {
    if (name === 'raftwall_offset') return 1;
    if (name.startsWith('raftwall')) return name.endsWith('alive') ? alive : file;
    return (bits >> Number(name.slice(1))) & 1;
  };
const combinations = [0, 1, 2, 3, 4, 5, 6, 7];

/** The owner of each VIP after `master` had it, for each combination of the checks on both firewalls. */
function owners(site: Site, master: KeepalivedModel, backup: KeepalivedModel): string {
  const owner = (name: string, own: number, other: number): string => {
    if (other > own && (own === 0 || backup.preempts(name))) return 'B';
    return own === 0 ? '-' : 'M';
  };
  return (site.layout === 'single' ? ['VI_0'] : ['VI_0', 'VI_1'])
    .flatMap((name) => {
      const all = (it: KeepalivedModel): number[] =>
        combinations.map((bits) => it.priority(name, resultsOf(bits)));
      const others = all(backup);
      return all(master).flatMap((own) => others.map((other) => owner(name, own, other)));
    })
    .join('');
}

/** Runs `init` and each `join`, up to a refusal. */
async function convert(
  site: Site,
  firewalls: readonly PlannedFirewall[],
  isBackup = false,
  isMaster = false,
): Promise<Conversion[]> {
  const done: Conversion[] = [];
  for (const [i, priority] of site.priorities.entries()) {
    const [firewall, text] = [firewalls[i]!, siteText(site, priority, '/run')];
    firewall.text = text;
    try {
      const vips = isMaster && i === 0 ? text.match(/\d+\.\d+\.\d+\.\d+/g) : [];
      await firewall.setUp(firewalls[i - 1], isBackup, vips);
    } catch (error) {
      const { message } = error as Error;
      const line = Number(/keepalived\.conf:(\d+): /.exec(message)?.[1]);
      expect(text.split('\n')[line - 1], message).toMatch(/^(priority|nopreempt|vrrp_instance)/);
      break;
    }
    expect(firewall.text.match(/priority \d+/g)).toEqual(text.match(/priority \d+/g));
    done.push({ before: new KeepalivedModel(text), after: new KeepalivedModel(firewall.whole) });
  }
  return done;
}

function pairsOf<T>(all: readonly T[]): (readonly [T, T])[] {
  return all.flatMap((a) => all.filter((b) => b !== a).map((b) => [a, b] as const));
}

function expectSameOwners(site: Site, done: readonly Conversion[]): void {
  for (const [a, b] of pairsOf(done)) {
    expect(owners(site, a.after, b.after)).toBe(owners(site, a.before, b.before));
  }
}

function expectReadinessDecides(site: Site, done: readonly Conversion[]): void {
  if (site.checks.some(({ kind }) => kind === 'file')) return;
  const best = ({ after }: Conversion, file: number, alive: number): number =>
    Math.max(...combinations.map((bits) => after.priority('VI_0', resultsOf(bits, file, alive))));
  for (const [a, b] of pairsOf(done)) {
    expect(best(a, 1, 0)).toBe(best(a, 0, 1));
    expect(best(a, 1, 1)).toBeGreaterThan(best(b, 0, 1));
    expect(best(a, 0, 1)).toBeGreaterThan(best(b, 0, 0));
    expect(best(a, 0, 0)).toBeGreaterThan(0);
  }
}

it('H4, H5: init and join keep the VIP owners for all results of the checks, or name a line', {
  tags: ['long'],
  timeout: 600_000,
}, async () => {
  const firewalls = await plannedFirewalls(directoryWith(), 3);
  const numRuns = bySize({ gate: 100, long: 1_000 });
  let complete = 0;
  const property = fc.asyncProperty(
    sites,
    fc.constantFrom('stopped', 'BACKUP', 'MASTER'),
    async (site, state) => {
      const done = await convert(site, firewalls, state === 'BACKUP', state === 'MASTER');
      complete += Number(done.length === site.priorities.length);
      expectSameOwners(site, done);
      expectReadinessDecides(site, done);
      // Beside a firewall that has not joined, whatever its priority. A MASTER has the higher one.
      const [first, priority] = [done[0], site.priorities[0]!];
      if (first === undefined || site.nopreempt || priority < 10 || priority === 255) return;
      if (state === 'MASTER' && priority <= site.priorities[1]) return;
      const other = new KeepalivedModel(siteText(site, site.priorities[1]!, '/run'));
      expectSameOwners(site, [first, { before: other, after: other }]);
    },
  );
  const checks = [{ kind: 'script', weight: 50, reverse: false, isInline: false, on: 'VI_0' }];
  const examples = [
    [254, 1],
    [90, 255],
  ].map((priorities) => [
    { layout: 'weighted group', nopreempt: false, checks, priorities },
    'stopped',
  ]);
  await fc.assert(property, { numRuns, examples });
  expect(complete).toBeGreaterThan(numRuns / 3);
});

it.each([
  [
    [150, 140],
    [50, 50],
  ],
  [[150, 100], []],
  [
    [150, 100],
    [-60, 0],
  ],
  [[100, 150], [-60]],
  [[100, 50], [-60]],
  [[101, 100], [2]],
  [[80, 80], []],
  [[200, 150, 100], []],
  [[200, 100, 150], [0]],
  [[200, 150, 100], [-120]],
  [[255, 100], [-20]],
  [
    [250, 240],
    [20, -30],
  ],
])(
  'H4: priorities %j with weights %j are accepted, and keep the owners at each step',
  async (priorities, weights) => {
    const script = { kind: 'script', reverse: false, isInline: false, on: 'both' } as const;
    const checks = weights.map((weight) => ({ ...script, weight }));
    const site: Site = { layout: 'single', nopreempt: false, checks, priorities };
    const done = await convert(site, await plannedFirewalls(directoryWith(), 3));
    expect(done).toHaveLength(priorities.length);
    expectReadinessDecides(site, done);
    for (const last of done.keys()) {
      expectSameOwners(
        site,
        done.map((it, i) => (i > last ? { ...it, after: it.before } : it)),
      );
    }
  },
);

it.each([[[150, 100]], [[100, 100]], [[200, 150, 100]]])(
  'after init on the MASTER of %j, a dead daemon leaves it its old priority',
  async (priorities) => {
    const site: Site = { layout: 'single', nopreempt: false, checks: [], priorities };
    const done = await convert(site, await plannedFirewalls(directoryWith(), 3), false, true);
    expect(done).toHaveLength(priorities.length);
    expectSameOwners(site, done);
    expect(done[0].after.priority('VI_0', resultsOf(0, 1, 0))).toBe(priorities[0]);
  },
);

it('H4: keepalived-update lowers a priority that has lost its offset, and hides the checks', async () => {
  const check = { kind: 'script', weight: 50, reverse: false, isInline: false, on: 'both' };
  const firewalls = await plannedFirewalls(directoryWith(), 1);
  await convert(
    { layout: 'single', nopreempt: false, checks: [check, check], priorities: [150] },
    firewalls,
  );
  const [first] = firewalls;
  first.text = first.whole.replace(/raftwall_offset weight.*/, '');
  await first.update(firewalls);
  expect(first.placement.ready).toBe(250);
});
