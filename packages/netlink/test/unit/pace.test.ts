import { describe, expect, it } from 'vitest';
import { pauseMs } from '../../src/pace.ts';

const pace = { paceMsMin: 2, paceMsMax: 20, paceEvents: 500 };

describe('pauseMs', () => {
  it.each([
    ['an event after a silence', 1, 60_000, 20],
    ['few events', 40, 20, 20],
    ['25,000 events a second', 500, 20, 20],
    ['50,000 events a second', 500, 10, 10],
    ['100,000 events a second', 1000, 10, 5],
    ['a burst', 1024, 0.5, 2],
  ])('lets no more events wait than it is told: %s', (_, count, elapsedMs, expectedMs) => {
    expect(pauseMs(pace, count, elapsedMs)).toBe(expectedMs);
  });
});
