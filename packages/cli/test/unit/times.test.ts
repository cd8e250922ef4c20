import { expect, it } from 'vitest';
import { periodOf } from '../../src/times.ts';

const nowMs = Date.parse('2027-01-02T08:00');

it.each([
  ['1h30m', '2027-01-02T06:30'],
  ['3:12', '2027-01-02T03:12'],
  ['23:00:05', '2027-01-01T23:00:05'],
  ['2026-12-31', '2026-12-31T00:00'],
  ['2026-12-31 03:12', '2026-12-31T03:12'],
  ['2026-12-31T03:12:01.250+02:00', '2026-12-31T01:12:01.250Z'],
  ['99999w', '1970-01-01T00:00Z'],
])('--since %s', (since, time) => {
  expect(periodOf({ since }, nowMs)).toEqual({ sinceMs: Date.parse(time) });
});

it.each([
  ['03:12', '03:12', '2027-01-02T03:12:59.999'],
  ['07:00', '09:00', '2027-01-02T09:00:59.999'],
  ['2026-12-24 22:00', '06:00', '2026-12-25T06:00:59.999'],
  ['2d', '07:30', '2027-01-02T07:30:59.999'],
  [undefined, '2026-12-31', '2026-12-31T23:59:59.999'],
])('--since %s --until %s', (since, until, time) => {
  expect(periodOf({ since, until }, nowMs).untilMs).toBe(Date.parse(time));
});

it.each(['', '12', '25:00', '03:61', '2027-02-30', '2027-13-01', '01/02/2027'])(
  'refuses %j',
  (since) => {
    expect(() => periodOf({ since }, nowMs)).toThrow(/--since needs a duration/);
  },
);

it('refuses an end before the start', () => {
  expect(() => periodOf({ since: '1h', until: '2h' })).toThrow('--until 2h is before --since 1h');
});
