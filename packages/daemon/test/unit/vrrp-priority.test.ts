import { expect, it } from 'vitest';
import { PriorityMeter } from '../../src/vrrp/vrrp-priority.ts';

function meterOf(changes = {}) {
  const rule = {
    ...{ readyPriorities: new Map([['VI', 140]]), fileWeight: 20, scriptWeight: 20 },
    ...{ hasWeightedChecks: true, notifiesPriority: true, advertIntervalMs: 300, ...changes },
  };
  const [meter, file] = [new PriorityMeter(), { value: 1, ageMs: 0 }];
  let nowMs = 0;
  /** @returns the priorities of that time */
  const run = (ms, canTakeOver = true) => {
    const seen = new Set();
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 500) {
      meter.poll(rule, file, canTakeOver, nowMs);
      seen.add(meter.priority?.current);
    }
    return [...seen];
  };
  const report = (priority, name = 'VI') =>
    meter.onLine({ subject: 'INSTANCE', name, state: null, priority }, nowMs);
  const freeze = (ms) => {
    nowMs += ms;
  };
  run(2_000);
  return { file, run, report, freeze };
}

it("follows the operator's checks of its own instances", () => {
  const { run, report } = meterOf();
  report(110);
  expect(run(1_000)).toEqual([140, 110]);
  report(140);
  report(50, 'another');
  expect(run(1_000)).toEqual([110, 140]);
  expect(run(500, false)).toEqual([0]);
});

it("does not take raftwall's own weights for a failed check", () => {
  const { file, run, report } = meterOf();
  Object.assign(file, { value: 0, ageMs: 3_600_000 });
  report(120);
  expect(run(3_000)).toEqual([140]);
  report(100);
  expect(run(3_000)).toEqual([140]);
  Object.assign(file, { value: 1, ageMs: -2_500 });
  report(120);
  expect(run(1_000)).toEqual([140]);
  report(140);
  expect(run(3_000)).toEqual([140]);
});

it('nor a liveness script that failed while the daemon was frozen', () => {
  const { run, report, freeze } = meterOf();
  freeze(10_000);
  report(120);
  expect(run(1_500)).toEqual([140]);
  report(140);
  expect(run(3_000)).toEqual([140]);
});

it('ignores the priority of a state line, if keepalived does not report changes', () => {
  const { run, report } = meterOf({ notifiesPriority: false });
  report(120);
  expect(run(3_000)).toEqual([140]);
});
