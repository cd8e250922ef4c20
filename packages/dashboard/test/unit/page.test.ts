import { listText } from '@raftwall/admin-api/client';
import { expect, it } from 'vitest';
import {
  clockText,
  compactText,
  countText,
  endText,
  latencyText,
  pluralText,
  remainingText,
} from '../../src/page/common/format.ts';
import { shortcutOf } from '../../src/page/shortcut.ts';
import { TimedTransport } from '../../src/page/timed-transport.ts';

it('numbers, times and lists are written for people', () => {
  expect([countText(1_234_567), compactText(1_234_567), compactText(12)]).toEqual([
    ...['1,234,567', '1.2M', '12'],
  ]);
  expect([pluralText(1, 'flow'), pluralText(2, 'flow')]).toEqual(['1 flow', '2 flows']);
  expect([0, 0.84, 12.4, 999, 3210, 600_000].map(latencyText)).toEqual([
    ...['0 ms', '0.8 ms', '12 ms', '999 ms', '3.2 s', '10 min'],
  ]);
  expect([0, 29, 302, 3600, 431_998].map(remainingText)).toEqual([
    ...['0s', '29s', '5m 2s', '1h', '4d 23h'],
  ]);
  expect(clockText(new Date(2026, 0, 2, 3, 4, 5).getTime())).toBe('03:04:05');
  expect([[], ['a'], ['a', 'b'], ['a', 'b', 'c']].map((it) => listText(it))).toEqual([
    ...['', 'a', 'a and b', 'a, b and c'],
  ]);
  expect([endText('10.0.0.1', 5), endText('fd00::1', 5), endText('fd00::1')]).toEqual([
    ...['10.0.0.1:5', '[fd00::1]:5', 'fd00::1'],
  ]);
});

it('a key is a shortcut unless something is typed or another key is held', () => {
  const shortcuts = [{ key: 't', what: 'theme', run: () => undefined }];
  const press = { key: 't', ctrlKey: false, altKey: false, metaKey: false, isTyping: false };
  expect(shortcutOf(shortcuts, press)).toBe(shortcuts[0]);
  for (const change of [
    ...[{ key: 'x' }, { ctrlKey: true }, { altKey: true }, { metaKey: true }, { isTyping: true }],
  ]) {
    expect(shortcutOf(shortcuts, { ...press, ...change })).toBeNull();
  }
});

it('requests get a time limit, but streams keep the signal that they have', async () => {
  const signals: (AbortSignal | undefined)[] = [];
  const inner = {
    send: (request: { readonly signal?: AbortSignal | undefined }) => {
      signals.push(request.signal);
      return Promise.reject(new Error('not sent'));
    },
  };
  const transport = new TimedTransport(inner, 20);
  const own = new AbortController().signal;
  await expect(transport.send({ path: '/a', signal: own })).rejects.toThrow('not sent');
  await expect(transport.send({ path: '/b' })).rejects.toThrow('not sent');
  expect(signals[0]).toBe(own);
  await expect.poll(() => signals[1]?.aborted).toBe(true);
});
