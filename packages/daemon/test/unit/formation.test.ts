import { describe, expect, it } from 'vitest';
import { conflictOf, replacementObstacle } from '../../src/pki/replacement.ts';
import { Restarts } from '../../src/pki/restarts.ts';
import { Turn } from '../../src/pki/turn.ts';
import { formationStepOf } from '../../src/setup/formation.ts';

const blank = (id, more = {}) => ({
  kind: 'blank' as const,
  id,
  runId: '',
  mayForm: true,
  isTrial: false,
  members: 'abc',
  ...more,
});
const member = (id, more = {}) => ({
  kind: 'member' as const,
  ...{ id, hasQuorum: false, knowsId: true, conflict: null },
  settings: { sections: { cluster: {} }, bands: [], isKeepalivedGenerated: false },
  ...more,
});
const silent = (id) => ({ kind: 'silent' as const, id, cause: 'no answer' });
const stranger = (id) => ({ kind: 'wrong-secret' as const, id, cause: 'another secret' });

describe('the next step of a blank node', () => {
  it.each([
    ['alone', [], { kind: 'form' }],
    ['all are blank', [blank('b'), blank('c')], { kind: 'form' }],
    ['another is first', [blank('A'), blank('c')], { kind: 'wait', waitingFor: ['A'] }],
    ['the first is a witness', [blank('A', { mayForm: false })], { kind: 'form' }],
    ['one is silent', [blank('b'), silent('c')], { kind: 'wait', waitingFor: ['c'] }],
    ['one has another secret', [blank('b'), stranger('c')], { kind: 'wrong-secret' }],
    ['one has another list', [blank('b', { members: 'ab' })], { kind: 'wait' }],
    ['only one is in a trial', [blank('b', { isTrial: true })], { kind: 'wait' }],
    [
      'one has a quorum',
      [silent('b'), member('c', { hasQuorum: true })],
      { kind: 'join', isOnlyMember: false },
    ],
    ['one survives', [member('b'), blank('c')], { kind: 'join', isOnlyMember: true }],
    [
      'the silent one may have gone on',
      [member('b'), silent('c')],
      { kind: 'wait', waitingFor: ['c'] },
    ],
    ['two members have no quorum', [member('b'), member('c')], { kind: 'wait' }],
    [
      'any member reaches the old one',
      [member('b', { hasQuorum: true }), member('c', { conflict: 'it runs' })],
      { kind: 'conflict' },
    ],
  ])('%s', (_, others, formation) =>
    expect(formationStepOf(blank('a'), others)).toMatchObject(formation),
  );

  it('at most one of three forms, whatever each is and whoever answers', () => {
    const ids = ['a', 'b', 'c'];
    const kinds = [{}, { mayForm: false }, { isTrial: true }, { members: 'other' }];
    let formed = 0;
    for (let draw = 0; draw < kinds.length ** 3 * 8; draw += 1) {
      const nodes = ids.map((id, at) => blank(id, kinds[(draw >> (2 * at)) & 3]));
      const seen = nodes.map((it, at) => ((draw >> (6 + at)) & 1 ? silent(it.id) : it));
      const founders = nodes.filter(
        (own) =>
          formationStepOf(
            own,
            seen.filter(({ id }) => id !== own.id),
          ).kind === 'form',
      );
      expect(founders.length).toBeLessThan(2);
      formed += founders.length;
    }
    expect(formed).toBeGreaterThan(0);
  });
});

describe('the replacement of b', () => {
  const of = (id, more = {}) => ({
    ...{ id, address: `${id}:1`, role: 'follower' as const, vrrp: {} },
    ...{ reachable: id === 'a', lastContactMs: 60_000 },
    ...more,
  });
  const cluster = (members, quorum = false) => ({ node: 'a', quorum, members });
  const facts = { isOnlyMember: true, uptimeMs: 60_000 };

  it.each([
    ['a pair', cluster([of('a', { vrrp: { default: 'MASTER' } }), of('b')]), facts, null],
    [
      'a quorum',
      cluster([of('a'), of('b'), of('c')], true),
      { ...facts, isOnlyMember: false },
      null,
    ],
    ['a lost majority', cluster([of('a'), of('b'), of('c')]), facts, /no quorum/],
    [
      'a third node that may be a member',
      cluster([of('a'), of('b')]),
      { ...facts, isOnlyMember: false },
      /no quorum/,
    ],
    [
      'a survivor without a vote',
      cluster([of('a', { role: 'learner' }), of('b'), of('c')]),
      facts,
      /no quorum/,
    ],
    [
      'a short silence',
      cluster([of('a'), of('b', { lastContactMs: 900 })]),
      facts,
      /only a moment/,
    ],
    [
      'a survivor that has just started',
      cluster([of('a'), of('b', { lastContactMs: null })]),
      { ...facts, uptimeMs: 900 },
      /only a moment/,
    ],
    [
      'another MASTER',
      cluster([of('a', { vrrp: { default: 'BACKUP' } }), of('b')]),
      facts,
      /still have the VIPs/,
    ],
  ])('with %s', (_, status, known, obstacle) =>
    expect(replacementObstacle(status, 'b', known)).toEqual(
      obstacle && expect.stringMatching(obstacle),
    ),
  );

  it.each([
    [{ reachable: true }, 'b:1', undefined, /running member/],
    [{}, 'a:1', undefined, /address of the member a/],
    [{}, 'x:1', 'b:1', /has the address b:1/],
    [{}, 'x:1', 'x:1', null],
    [{}, 'b:1', undefined, null],
  ])('that is %j, from %s, listed at %s', (old, address, listedAddress, conflict) =>
    expect(
      conflictOf(cluster([of('a'), of('b', old)]), { id: 'b', address, listedAddress }),
    ).toEqual(conflict && expect.stringMatching(conflict)),
  );
});

it('a turn ends when its holder returns it or stops extending it', () => {
  const turn = new Turn();
  expect(turn.request('a', true, 0)).toBe('a');
  expect([turn.request('b', true, 1), turn.request('b', false, 1)]).toEqual(['a', 'a']);
  expect([turn.request('a', true, 20_000), turn.request('b', true, 40_000)]).toEqual(['a', 'a']);
  expect(turn.request('b', true, 50_000)).toBe('b');
  expect([turn.request('b', false, 50_001), turn.request('a', true, 50_002)]).toEqual([null, 'a']);
});

it('U3 an unfinished restart counts until its member returns, or for an hour', () => {
  const restarts = new Restarts();
  expect(restarts.note('a', true, 0)).toEqual(['a']);
  expect(restarts.note('b', true, 1_000)).toEqual(['a', 'b']);
  expect(restarts.note('b', false, 3_599_999)).toEqual(['a']);
  expect(restarts.note('b', false, 3_600_000)).toEqual([]);
});
