import { ConntrackEntry, ConntrackStatus, Protocol } from '@raftwall/netlink';
import { describe, expect, it } from 'vitest';
import { fillFlow, flowNumber, openMs, type Step } from '../../src/load/flow-plan.ts';
import { FlowSchedule } from '../../src/load/flow-schedule.ts';
import { FlowSet } from '../../src/load/flow-set.ts';

const pace = { flowsPerSecond: 1000, first: 100, flows: 40, isClosing: true };

/** The steps that each flow has taken when the schedule was followed in ticks of 5 ms until then. */
function play(schedule: FlowSchedule, untilMs: number): Map<number, Step[]> {
  const taken = new Map<number, Step[]>();
  for (let elapsedMs = 0; elapsedMs <= untilMs; elapsedMs += 5) {
    schedule.advance(elapsedMs, (step, number) => {
      const steps = taken.get(number) ?? [];
      steps.push(step);
      taken.set(number, steps);
    });
  }
  return taken;
}

describe('the tuples of the load', () => {
  it('name the flow that they were made for', () => {
    const entry = new ConntrackEntry();
    for (const number of [0, 1, 32_767, 32_768, 1_499_999, 8_000_003]) {
      fillFlow(number, entry);
      expect(flowNumber(entry.originalSource, entry.originalL4 >>> 16)).toBe(number);
    }
  });

  it('are all different, translated ones also in the reply direction', () => {
    const entry = new ConntrackEntry();
    const tuples = new Set<string>();
    for (let number = 0; number < 100_000; number += 1) {
      fillFlow(number, entry);
      const { protocol, replySource, replyDestination, replyL4 } = entry;
      tuples.add(`${protocol} ${replySource} ${replyDestination} ${replyL4}`);
    }
    expect(tuples.size).toBe(100_000);
  });

  it('are half TCP and half translated', () => {
    const entry = new ConntrackEntry();
    const flows = [0, 1, 2, 3].map((number) => {
      fillFlow(number, entry);
      const [a, b] = entry.replyDestination;
      return { tcp: entry.protocol === Protocol.tcp, translated: a === 192 && b === 168 };
    });
    expect(flows).toEqual([
      { tcp: true, translated: false },
      { tcp: false, translated: false },
      { tcp: true, translated: true },
      { tcp: false, translated: true },
    ]);
  });

  it('of others have no number', () => {
    expect(flowNumber([10, 51, 0, 0], 20_000)).toBe(-1);
  });
});

describe('FlowSchedule', () => {
  it('lets each flow take each step once, in its order', () => {
    const schedule = new FlowSchedule(pace);
    const taken = play(schedule, 3000);
    expect([...taken.keys()].sort((a, b) => a - b)).toEqual(
      Array.from({ length: 40 }, (_, i) => 100 + i),
    );
    expect(taken.get(100)!.map(({ tcpState }) => tcpState)).toEqual([1, 2, 3, 4, 6, 7, 0]);
    expect(taken.get(101)!.map(({ kind }) => kind)).toEqual(['create', 'update', 'delete']);
    expect(schedule.isDone).toBe(true);
    const events = [...taken.values()].reduce((sum, steps) => sum + steps.length, 0);
    expect(events / 40).toBe(5);
  });

  it('creates at an even pace, and not before the time', () => {
    const taken = play(new FlowSchedule(pace), 20);
    expect(taken.size).toBe(20);
  });

  it('knows when all are created, long before they are done', () => {
    const schedule = new FlowSchedule(pace);
    play(schedule, 35);
    expect(schedule.isCreated).toBe(false);
    play(schedule, 40);
    expect([schedule.isCreated, schedule.isDone]).toEqual([true, false]);
  });

  it('keeps flows open for their time', () => {
    const schedule = new FlowSchedule(pace);
    const isAnswered = ({ status }: Step): boolean => (status & ConntrackStatus.seenReply) !== 0;
    const steps = [...play(schedule, openMs - 100).values()];
    expect(steps.every((taken) => isAnswered(taken.at(-1)!))).toBe(true);
    expect(schedule.isDone).toBe(false);
  });

  it('is done with open flows when they are to stay open', () => {
    const schedule = new FlowSchedule({ ...pace, isClosing: false });
    const taken = play(schedule, 200);
    expect(schedule.isDone).toBe(true);
    expect(taken.get(100)!.at(-1)!.tcpState).toBe(3);
    expect(taken.get(101)!.at(-1)!.kind).toBe('update');
  });

  it('catches up when it was held up', () => {
    const late = new FlowSchedule(pace);
    const kinds: string[] = [];
    late.advance(10_000, ({ kind }, number) => {
      if (number === 101) kinds.push(kind);
    });
    expect(kinds).toEqual(['create', 'update', 'delete']);
  });
});

describe('FlowSet', () => {
  it('counts each number once, far ones too', () => {
    const set = new FlowSet();
    for (const number of [5, 5, 7_000_000]) set.add(number);
    expect([set.size, set.last]).toEqual([2, 7_000_000]);
    expect([set.has(5), set.has(6), set.has(7_000_000)]).toEqual([true, false, true]);
  });

  it('knows what another one lacks', () => {
    const [all, some] = [new FlowSet(), new FlowSet()];
    for (const number of [1, 2, 3, 1_000_000]) all.add(number);
    for (const number of [2, 9]) some.add(number);
    expect(all.missingIn(some)).toBe(3);
  });
});
