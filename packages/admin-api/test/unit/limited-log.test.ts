import { expect, it, onTestFinished, vi } from 'vitest';
import { LimitedLog } from '../../src/limited-log.ts';

it('A4 writes the summary after a minute, and then logs events again', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const lines: object[] = [];
  const write = (details: object): void => void lines.push(details);
  const log = new LimitedLog('events', { info: write, warn: write, error: write });
  for (let i = 0; i < 1_000; i++) log.write('info', `${i}`, { i }, 'event');
  vi.advanceTimersByTime(60_000);
  log.write('info', null, { i: 'later' }, 'event');
  const summary = { omitted: 980, sources: ['20', '21', '22', '23', '24'] };
  expect(lines.slice(19)).toEqual([{ i: 19 }, {}, summary, { i: 'later' }]);
});
