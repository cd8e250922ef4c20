import fc from 'fast-check';
import { expect, it } from 'vitest';
import { newSeedOr, repetitions } from '../../../../raft-ts/test/size.ts';
import { ManualClock, settle } from '../../../../replicator/test/support/manual-clock.ts';
import { SimulatedFirewall } from './simulated-firewall.ts';

const confirmMs = 10_000;
const ids = ['fw1', 'fw2', 'fw3'];
const rulesetOf = (id) => ({ id, name: 'rules', data: '' });
const ignore = () => undefined;

/** Three firewalls, a log, and two operators. Each call is one step, so anything may come between two of them. */
class Site {
  clock = new ManualClock();
  firewalls = ids.map(() => new SimulatedFirewall(this.clock));
  log = ['site'];
  changes = [];

  get newest() {
    return this.log.length > 1 ? this.log.at(-1) : null;
  }

  get reachable() {
    return this.firewalls.flatMap((it) => (it.isCutOff ? [] : (it.keeper ?? [])));
  }

  check() {
    const change = { ruleset: rulesetOf(`r${this.changes.length}`), base: this.newest, by: 'root' };
    this.changes.push(change);
    for (const it of this.reachable) it.check(change, false).catch(ignore);
  }

  load(age = 0) {
    const id = this.changes.at(-1 - age)?.ruleset.id ?? '';
    for (const it of this.reachable) it.load(id, ids, confirmMs).catch(ignore);
  }

  cancel(age) {
    for (const it of this.reachable) void it.cancel(this.changes.at(-1 - age)?.ruleset.id ?? '');
  }

  confirm() {
    const change = this.reachable.find((it) => it.unconfirmed)?.unconfirmed.change;
    if (change?.base === this.newest) this.log.push(change.ruleset.id);
  }

  follow() {
    for (const it of this.reachable) void it.follow(() => this.newest && rulesetOf(this.newest));
  }

  async start() {
    for (const it of this.firewalls) it.start();
    await settle();
  }
}

const firewall = fc.nat(2);
const faults = fc.oneof(
  fc
    .tuple(firewall, fc.constantFrom('power-cut', 'crash', 'error'), fc.nat(11))
    .map(([at, kind, halfSteps]) => (site) => {
      site.firewalls[at].mishap = { kind, halfSteps };
    }),
  fc.tuple(firewall, fc.constantFrom('power-cut', 'crash')).map(
    ([at, kind]) =>
      (site) =>
        site.firewalls[at].fail(kind),
  ),
  fc.constant((site) => {
    for (const it of site.firewalls) it.fail('power-cut');
  }),
  firewall.map((at) => (site) => {
    site.firewalls[at].isCutOff = !site.firewalls[at].isCutOff;
  }),
  fc.nat(25_000).map((ms) => (site) => site.clock.advance(ms)),
  fc.constantFrom(
    (site) => site.start(),
    (site) => site.start(),
    (site) => site.check(),
    (site) => site.load(1),
    (site) => site.cancel(0),
    (site) => site.follow(),
  ),
);
const stages = ['start', 'check', 'load', 'confirm', 'follow'];
/** For each stage of a change: the faults before it. */
const change = fc.tuple(...stages.map(() => fc.array(faults, { maxLength: 2 })));

it('any faults at any steps end with the confirmed rules on all firewalls', async () => {
  let confirmations = 0;
  const property = fc.asyncProperty(fc.array(change, { maxLength: 5 }), async (changes) => {
    const site = new Site();
    for (const [at, before] of changes.flat().entries()) {
      for (const fault of before) await fault(site);
      await site[stages[at % stages.length]]();
      await settle();
      for (const { bootsWith } of site.firewalls) expect(site.log).toContain(bootsWith);
    }
    confirmations += site.log.length - 1;

    // Each firewall is on its own now, and must leave unconfirmed rules all the same.
    for (const it of site.firewalls) it.mishap = null;
    await site.start();
    await site.clock.advance(confirmMs + 20_000);
    for (const it of site.firewalls) expect(it.kernel).toEqual([it.bootsWith]);

    for (const it of site.firewalls) it.isCutOff = false;
    site.follow();
    await settle();
    const newest = site.log.at(-1);
    for (const it of site.firewalls)
      expect(it).toMatchObject({ kernel: [newest], bootsWith: newest, keeper: { error: null } });
  });
  await fc.assert(property, { seed: newSeedOr(1), numRuns: repetitions(1_000) });
  expect(confirmations).toBeGreaterThan(100);
});

async function siteWithUnconfirmedRules() {
  const site = new Site();
  for (const stage of ['start', 'check', 'load']) {
    await site[stage]();
    await settle();
  }
  return site;
}

it('unconfirmed rules stay until the deadline, and keep a second change away', async () => {
  const site = await siteWithUnconfirmedRules();
  const [first] = site.firewalls;
  await expect(first.keeper.check(site.changes[0], false)).rejects.toThrow('not confirmed yet');
  await site.clock.advance(confirmMs - 1);
  expect(first.kernel).toEqual(['r0']);
  await site.clock.advance(1);
  expect(first.kernel).toEqual(['site']);
});

it('a raftwalld that stops undoes them first', async () => {
  const [first] = (await siteWithUnconfirmedRules()).firewalls;
  await first.keeper.stop();
  expect(first.kernel).toEqual(['site']);
});
