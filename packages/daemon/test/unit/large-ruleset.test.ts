import { expect, it } from 'vitest';
import { forwardedOf } from '../../src/health/compare/forwarded-views.ts';
import { Normalizer } from '../../src/health/compare/normalizer.ts';

it('a large ruleset is reduced in short steps, to the same digest in either order', () => {
  const length = process.env['RAFTWALL_TEST_LONG'] ? 100_000 : 5_000;
  const rules = Array.from(
    { length },
    (_, at) => `-A FORWARD -s 10.${at >> 16}.${(at >> 8) & 255}.${at & 255}/32 -j DROP`,
  );
  const normalizer = new Normalizer({ addresses: [], ignore: [] });
  let longestMs = 0;
  const [first, second] = [rules, rules.toReversed()].map((lines) => {
    const tables = new Map([['iptables filter', lines]]);
    const steps = forwardedOf({ tables, normalizer, withVips: [], isDirector: false }, {}, []);
    for (;;) {
      const before = process.cpuUsage();
      const step = steps.next();
      longestMs = Math.max(longestMs, process.cpuUsage(before).user / 1000);
      if (step.done) return step.value.forwarded;
    }
  });
  expect(first).toEqual(second);
  expect(longestMs).toBeLessThan(150);
});
