import fc from 'fast-check';
import { expect, it } from 'vitest';
import { GenerationClock } from '../../src/replication/data-thread/records/generation-clock.ts';
import { covers, merge, phaseOf } from '../../src/replication/data-thread/records/merge.ts';
import { copyOfFlow } from '../../src/replication/flows/packed-flows.ts';
import { flowOf } from '../support/flows.ts';

const versions = fc.array(
  fc
    .record({
      generation: fc.integer({ min: 0, max: 2 }),
      revision: fc.integer({ min: 0, max: 3 }),
      state: fc.integer({ min: 2, max: 8 }),
      status: fc.constantFrom(10, 14),
      timeoutSeconds: fc.integer({ min: 1, max: 500 }),
      closer: fc.constantFrom('tcpFlagsOriginal', 'tcpFlagsReply'),
    })
    .map(({ generation, revision, closer, ...spec }) => {
      const flow = flowOf({ ...spec, mark: revision });
      if (spec.state > 3) flow[closer] = 0x04;
      return { flow, generation, revision };
    }),
  { minLength: 1, maxLength: 6 },
);

function merged([first, ...rest]) {
  const known = { ...first, flow: copyOfFlow(first.flow) };
  for (const version of rest) merge(known, version);
  return known;
}

it('neither order nor repetition changes the result', () => {
  const summary = ({ flow, generation, revision }) => [
    generation,
    revision,
    phaseOf(flow),
    flow.status,
    flow.mark,
    flow.timeoutSeconds,
  ];
  const orders = versions.chain((all) =>
    fc.tuple(
      fc.constant(all),
      fc.shuffledSubarray([...all, ...all], { minLength: 2 * all.length }),
    ),
  );
  const property = fc.property(orders, ([one, other]) => {
    expect(summary(merged(other))).toEqual(summary(merged(one)));
  });
  fc.assert(property, { numRuns: 2_000 });
});

it('the result covers every version of its generation and revision', () => {
  const property = fc.property(versions, (all) => {
    const { flow, generation, revision } = merged(all);
    const newest = all.filter((it) => it.generation === generation && it.revision === revision);
    return newest.length > 0 && newest.every((it) => covers(flow, it.flow));
  });
  fc.assert(property);
});

it.each([
  ['an answered handshake', { state: 2 }, 'replaced'],
  ['an unreplied flow', { state: 1, status: 8 }, 'rival'],
  ['a closed connection', { state: 7 }, 'rival'],
  ['a UDP flow', { protocol: 17 }, 'rival'],
])('%s meets an older open flow with another NAT port', (_, spec, result) => {
  const known = {
    flow: flowOf({ protocol: spec.protocol, natPort: 1 }),
    generation: 1,
    revision: 0,
  };
  const flow = flowOf({ ...spec, natPort: 2 });
  expect(merge(known, { flow, generation: 2, revision: 0 })).toBe(result);
});

it('a generation exceeds every one that its member has received, and is its own', () => {
  const clocks = [5, 1e9].map((ms, memberNumber) =>
    Object.assign(new GenerationClock({ nowMs: () => ms }), { memberNumber }),
  );
  expect(clocks[0].next()).not.toBe(clocks[1].next());
  const received = clocks[1].next(1e12);
  clocks[0].observe(received);
  expect(clocks[0].next()).toBeGreaterThan(received);
});
