import { RefusalError } from '@raftwall/replicator';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Decisions } from '../../../src/managed-rules/decisions.ts';
import { verdictOf } from '../../../src/managed-rules/evidence/verdict.ts';
import { RulesRollout } from '../../../src/managed-rules/rules-rollout.ts';
import { RevisionLog } from '../../../src/settings/revision-log.ts';
import { commitRules } from '../../../src/settings/rules-confirmation.ts';

it('R13: exactly one of a confirmation and a cancellation wins, in any order of their messages', async () => {
  const firewalls = ['fw2', 'fw1', 'fw3'];
  const change = { id: 'a', members: firewalls, firewalls };
  const reached = fc.subarray(firewalls, { minLength: 1 });
  const winners = new Set();
  const property = fc.asyncProperty(fc.scheduler(), reached, async (scheduler, reachable) => {
    const decisions = new Map(firewalls.map((it) => [it, new Decisions(() => 0)]));
    const rolloutOf = (members) => {
      const ask = async (member, _topic, { id, decision }) => {
        await scheduler.schedule(Promise.resolve());
        return members.includes(member) ? decisions.get(member).decide(id, decision) : null;
      };
      return new RulesRollout({ calls: { ask }, reachable: () => members });
    };
    const [lost, isCancelled] = await scheduler.waitFor(
      Promise.all([
        rolloutOf(firewalls).winConfirmation(change),
        rolloutOf(reachable).winCancellation(change),
      ]),
    );
    expect(lost === null).toBe(!isCancelled);
    winners.add(isCancelled);
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
  expect(winners.size).toBe(2);
});

it('a confirmation that has failed does not prevent a cancellation for long', () => {
  let nowMs = 0;
  const decisions = new Decisions(() => nowMs);
  decisions.decide('a', 'confirm');
  nowMs = 30_000;
  expect(decisions.decide('a', 'cancel')).toBe('cancel');
  nowMs = 600_000;
  expect(decisions.decide('a', 'confirm')).toBe('cancel');
});

describe('the commit', () => {
  const change = { ruleset: { id: 'new' }, base: null, by: 'root' };
  const revisionOf = (revision, id) => ({
    revision,
    sections: '{}',
    rules: id && JSON.stringify({ id }),
  });
  /** @param first the revision that is in the log when the first attempt fails */
  const logWith = (first, code) => {
    const history = [];
    const append = async () => {
      if (history.length > 0) return history.push(revisionOf(2, 'new'));
      history.push(first);
      throw new RefusalError(code, 'no result');
    };
    return { newest: async () => history.at(-1), append };
  };

  it('R22: counts if only its answer was late', () =>
    expect(commitRules(logWith(revisionOf(1, 'new'), 'no-quorum'), change, '')).resolves.toBe(1));

  it('follows a change of the settings that came first', () =>
    expect(commitRules(logWith(revisionOf(1), 'busy'), change, '')).resolves.toBe(2));

  it('does not replace other rules that came first', () =>
    expect(commitRules(logWith(revisionOf(1, 'other'), 'busy'), change, '')).rejects.toThrow(
      'other rules',
    ));
});

it('rules do not change during a rolling upgrade', () => {
  const logOf = (...versions) => {
    const members = versions.map((version, at) => ({ id: `fw${at + 1}`, version }));
    return new RevisionLog({
      node: { status: () => ({ members }) },
      log: { serve: () => undefined },
    });
  };
  expect(() => logOf('0.7.0', '0.6.0').requireOneRelease()).toThrow('fw2 runs 0.6.0');
  expect(() => logOf('0.7.0', '0.7.1', null).requireOneRelease()).not.toThrow();
});

describe('R14: the verdict', () => {
  const none = {
    sessions: 0,
    stopped: 0,
    blocked: 0,
    services: 0,
    stoppedServices: 0,
    error: null,
  };
  const reasonsOf = (traffic, isUnattended = true) => {
    const findings = {
      failures: [],
      warnings: [],
      traffic: { ...none, servers: ['10.0.0.1 22'], ...traffic },
    };
    return verdictOf(new Map([['fw1', findings]]), isUnattended).reasons;
  };

  it.each([
    ['most sessions', { sessions: 67, stopped: 66, blocked: 66 }, 1],
    ['most sessions, without a packet', { sessions: 9, stopped: 5 }, 1],
    ['the only session', { sessions: 1, stopped: 1, blocked: 1 }, 1],
    ['the only session, which may have paused', { sessions: 1, stopped: 1 }, 0],
    ['half of the sessions', { sessions: 20, stopped: 10, blocked: 10 }, 0],
    ['the new connections of a site without sessions', { services: 3, stoppedServices: 2 }, 1],
    ['one server beside working sessions', { sessions: 5, services: 1, stoppedServices: 1 }, 0],
  ])('on a loss of %s', (_, traffic, count) => expect(reasonsOf(traffic)).toHaveLength(count));

  it('leaves traffic that was not counted to an operator', () => {
    expect(reasonsOf({ error: 'no counters.' })).toEqual(['no counters']);
    expect(reasonsOf({ error: 'no counters.' }, false)).toEqual([]);
  });
});
