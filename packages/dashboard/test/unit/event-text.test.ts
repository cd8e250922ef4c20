import { expect, it } from 'vitest';
import { detailsText, entryTone } from '../../src/page/raft/event-text.ts';

it('entries are marked by what they mean, with details in one line', () => {
  const tone = (kind: string, details = {}, message = '') =>
    entryTone({ atMs: 0, kind, message, details });
  expect(tone('activation', { index: 7 })).toBe('active');
  expect(tone('activation', { reason: 'lost' })).toBe('warning');
  expect(tone('ready', {}, 'not ready')).toBe('warning');
  expect(tone('ready', {}, 'ready')).toBe('good');
  expect(tone('problem', { severity: 'error' })).toBe('bad');
  expect(tone('problem', { severity: 'warning' })).toBe('warning');
  expect(tone('problem', { resolved: 'no-quorum' })).toBe('good');
  expect(tone('leader', { leader: null })).toBe('bad');
  expect(tone('storage')).toBe('bad');
  expect(tone('vrrp')).toBe('plain');
  expect(detailsText({ details: { term: 4, leader: 'fw2', old: null } })).toBe('term=4 leader=fw2');
});
