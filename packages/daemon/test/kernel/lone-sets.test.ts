import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, it } from 'vitest';
import { setSite } from '../support/set-site.ts';
import { slowdown } from '../support/slowdown.ts';

const NAMES = ['nft inet t s', 'ipset s'];
const CREATE = `nft 'table inet t { set s { type ipv4_addr; flags timeout; }; }'; ipset create s hash:ip timeout 0`;
const REMOVE = 'nft flush ruleset; until ipset destroy; do :; done';
const add = (host, seconds = 3_600) =>
  `nft add element inet t s { 10.0.0.${host} timeout ${seconds}s }; ipset add s 10.0.0.${host} timeout ${seconds}`;
const remove = (host) =>
  `nft delete element inet t s { 10.0.0.${host} }; ipset del s 10.0.0.${host}`;
const run = (host, ...lines) => host.sh(lines.join('\n'));
const second = () => sleep(1_000 * slowdown);

/** The last byte of each element, in the set and in the ipset. */
const contents = async (host) =>
  (await host.sh('nft list set inet t s; ipset save s'))
    .split('create')
    .map((it) => (it.match(/(?<=\.0\.0\.)\d+/g) ?? []).sort().join(''));

async function powerCycle(host, ...savedRules) {
  host.crash();
  await run(host, REMOVE, CREATE, ...savedRules);
  host.boot += '+';
  host.start();
}

/** Both have the elements 1 and 2, and `a` has no quorum. */
async function loneSite(test) {
  const site = await setSite(test, NAMES, CREATE);
  const { a, b, settle } = site;
  await run(a, add(1), add(2));
  await settle();
  await second();
  a.loseQuorum();
  await a.verify();
  const expectOn = (host, elements) =>
    test.expect.poll(() => contents(host), { interval: 200 }).toEqual([elements, elements]);
  const expectBoth = async (elements) => {
    await settle();
    test.expect([await contents(a), await contents(b)].flat()).toEqual(Array(4).fill(elements));
    await test.expect.poll(() => existsSync(a.changesFile)).toBe(false);
    test.expect(a.warnings).toEqual([]);
  };
  return { ...site, expectOn, expectBoth };
}

describe('without a quorum', () => {
  it('bans and unbans outlast two power cuts and an old saved ruleset', async (test) => {
    const { a, expectOn, expectBoth } = await loneSite(test);
    await run(a, remove(1), add(3), add(4));
    await second();
    await powerCycle(a, add(1));
    await expectOn(a, '234');
    await run(a, remove(4), add(5));
    await second();
    await powerCycle(a, add(1));
    await expectOn(a, '235');
    a.catchUp();
    await expectBoth('235');
  });

  it('a change while the daemon is down wins over a saved one', async (test) => {
    const { a, expectBoth } = await loneSite(test);
    await run(a, remove(1), add(3), add(4));
    await a.verify();
    await a.stop();
    await run(a, add(1), remove(3));
    a.start();
    await second();
    await powerCycle(a);
    a.catchUp();
    await expectBoth('124');
  });

  it('the flush of a stopping fail2ban undoes neither a ban nor an unban', async (test) => {
    const { a, expectBoth } = await loneSite(test);
    for (const lines of [[add(3)], [remove(1), add(4)]]) {
      await run(a, ...lines);
      await a.verify();
    }
    await second();
    await run(a, 'nft flush set inet t s; ipset flush s');
    await a.verify();
    await run(a, REMOVE);
    await a.verify();
    await a.stop();
    await powerCycle(a);
    a.catchUp();
    await expectBoth('234');
  });

  it('an unban wins over its ban, which an earlier run has left in the log', async (test) => {
    const { a, expectOn, expectBoth } = await loneSite(test);
    await run(a, add(3));
    await second();
    const [commitBan] = a.held;
    await powerCycle(a);
    await expectOn(a, '123');
    await run(a, remove(3));
    await second();
    await powerCycle(a);
    commitBan();
    a.catchUp();
    await expectBoth('12');
  });

  it('a saved ban that was committed does not undo a later unban', async (test) => {
    const { a, b, settle, expectBoth } = await loneSite(test);
    await run(a, add(3));
    await second();
    const saved = readFileSync(a.changesFile);
    a.reconnect();
    a.catchUp();
    await expectBoth('123');
    a.crash();
    writeFileSync(a.changesFile, saved);
    await run(b, remove(3));
    await settle();
    await powerCycle(a);
    await expectBoth('12');
  });

  it('a saved ban that has expired does not end a later one', async (test) => {
    const { a, b, settle, expectBoth } = await loneSite(test);
    await run(a, add(3, 3), add(4, 3));
    await second();
    a.crash();
    await run(b, add(3));
    await Promise.all([settle(), sleep(3_000)]);
    await powerCycle(a);
    a.catchUp();
    await expectBoth('123');
  });

  it('a set that the log has never had keeps its elements too', async (test) => {
    const { a, b, settle } = await setSite(test, NAMES, '');
    a.loseQuorum();
    await run(a, CREATE, add(1));
    await test.expect
      .poll(() => a.reports)
      .toMatchObject(Array(2).fill({ isLoading: false, elements: 1 }));
    await second();
    await powerCycle(a);
    await test.expect.poll(() => contents(a)).toEqual(['1', '1']);
    a.catchUp();
    await run(b, CREATE, add(2));
    await settle();
    for (const it of [a, b]) await test.expect.poll(() => contents(it)).toEqual(['12', '12']);
  });
});
