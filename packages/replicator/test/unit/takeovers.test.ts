import { expect, it } from 'vitest';
import { partName, Takeovers } from '../../src/health/path-checks/takeovers.ts';

const routeTo = (network: string, origin = 'static') => ({
  ...{ network, origin, table: 254, mtu: 1_500 },
  hops: [{ link: 'wan', gateway: '192.0.2.1' }],
});
const [route, learned] = [routeTo('0.0.0.0/0'), routeTo('10.8.0.0/16', 'dynamic')];
const name = partName.route(route);
const gap = { names: [name], link: 'wan', network: '0.0.0.0/0' };

/** A firewall with a disk, whose routes a test sets. */
class Firewall {
  routes = [];
  isPartial = false;
  record = null;
  nowMs = 0;
  takeovers: Takeovers;

  start(kernel = 'first boot', hasRunBefore = false) {
    const network = {
      links: () => [],
      readTables: async () => ({ routes: this.routes, rules: [], isPartial: this.isPartial }),
    };
    const store = { record: this.record, write: (it) => (this.record = structuredClone(it)) };
    this.takeovers = new Takeovers({ network, store, kernel, hasRunBefore, onError: expect.fail });
    return this;
  }

  async be(role, forMs: number, gaps = []) {
    this.takeovers.setRole(role, () => gaps, this.nowMs);
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs; this.nowMs += 500) {
      this.takeovers.advance(this.nowMs);
      await new Promise(setImmediate);
      this.takeovers.save();
    }
  }
}

it('P8: a route that a standby had is remembered through a reboot', async () => {
  const firewall = new Firewall().start();
  firewall.routes = [route];
  await firewall.be('backup', 2_000);
  firewall.routes = [];
  await firewall.start('second boot').be('backup', 2_000);
  expect(firewall.takeovers.ownOrigin(name)).toBe('standby');
});

it.each([
  ['within a minute of the takeover', 12_000, false, 'role'],
  ['later', 70_000, false, 'later'],
  ['later, in a table that is too large to read', 70_000, true, 'unseen'],
])('a route that arrives %s', async (_, afterMs, isPartial, origin) => {
  const firewall = new Firewall().start();
  firewall.isPartial = isPartial;
  await firewall.be('backup', 2_000);
  await firewall.be('master', afterMs);
  firewall.routes = [route];
  await firewall.be('master', 120_000);
  expect(firewall.takeovers.originOf(name)).toBe(origin);
});

it('nobody has seen how the routes came to a firewall that starts as MASTER', async () => {
  const firewall = new Firewall().start();
  firewall.routes = [route];
  await firewall.be('master', 120_000);
  expect(firewall.takeovers.originOf(name)).toBe('unseen');
});

it('a route that a script adds and never removes does not count as one of the standby', async () => {
  const firewall = new Firewall().start();
  await firewall.be('backup', 2_000);
  await firewall.be('master', 1_000);
  firewall.routes = [route];
  await firewall.be('master', 5_000);
  await firewall.be('backup', 600_000);
  expect(firewall.takeovers.isLeftover(route)).toBe(true);
  await firewall.start('second boot').be('backup', 2_000);
  expect(firewall.takeovers.ownOrigin(name)).toBe('standby');
});

it('neither does one that comes with the boot, and that notify_backup removes', async () => {
  const firewall = new Firewall().start();
  firewall.routes = [route];
  await firewall.be('other', 2_000);
  await firewall.be('backup', 500);
  firewall.routes = [];
  await firewall.be('backup', 2_000);
  expect(firewall.takeovers.ownOrigin(name)).toBe('role');
});

it('P6: neither do the routes of a BGP session that times out after an upgrade', async () => {
  const firewall = new Firewall().start('first boot', true);
  firewall.routes = [route, learned];
  await firewall.be('backup', 180_000);
  firewall.routes = [route];
  await firewall.be('backup', 600_000);
  expect([route, learned].map((it) => firewall.takeovers.ownOrigin(partName.route(it)))).toEqual([
    'standby',
    'unseen',
  ]);
});

it('a path that comes with the role may arrive for a minute, and the time that it took is remembered', async () => {
  const firewall = new Firewall().start();
  const isAwaitedAfter = (ms) => firewall.takeovers.isArriving(firewall.nowMs + ms);
  await firewall.be('backup', 2_000);
  await firewall.be('master', 4_000, [gap]);
  expect([55_000, 57_000].map(isAwaitedAfter)).toEqual([true, false]);
  firewall.takeovers.onAnswers([{ link: 'wan', address: '203.0.113.5' }], firewall.nowMs);
  expect(isAwaitedAfter(0)).toBe(false);
  await firewall.be('backup', 2_000);
  await firewall.start('second boot').be('backup', 2_000);
  expect(firewall.takeovers.arrivedAfterMs).toBe(4_000);
});

it('answered traffic proves a gap, until the next takeover', async () => {
  const firewall = new Firewall().start();
  await firewall.be('backup', 2_000);
  await firewall.be('master', 1_000, [gap]);
  expect(firewall.takeovers.unprovenLinks(firewall.nowMs)).toEqual(['wan']);
  firewall.takeovers.onAnswers([{ link: 'lan', address: '10.0.0.5' }], firewall.nowMs);
  expect(firewall.takeovers.ownOrigin(name)).toBeUndefined();
  firewall.takeovers.onAnswers([{ link: 'wan', address: '203.0.113.5' }], firewall.nowMs);
  expect(firewall.takeovers.unprovenLinks(firewall.nowMs)).toEqual([]);
  await firewall.be('backup', 2_000);
  expect(firewall.start('second boot').takeovers.ownOrigin(name)).toBe('proven');
  await firewall.be('backup', 2_000);
  await firewall.be('master', 1_000, [gap]);
  expect(firewall.takeovers.ownOrigin(name)).toBeUndefined();
});

it("a neighbor's answer proves no default route that the firewall lacks", async () => {
  const firewall = new Firewall().start();
  const neighbor = [{ link: 'wan', address: '192.0.2.1' }];
  await firewall.be('backup', 2_000);
  await firewall.be('master', 1_000, [{ ...gap, hasRoute: () => firewall.routes.length > 0 }]);
  firewall.takeovers.onAnswers(neighbor, firewall.nowMs);
  firewall.takeovers.onLastAnswers(neighbor, firewall.nowMs);
  expect(firewall.takeovers.ownOrigin(name)).toBeUndefined();
  firewall.routes = [route];
  firewall.takeovers.onAnswers(neighbor, firewall.nowMs);
  expect(firewall.takeovers.ownOrigin(name)).toBe('proven');
});
