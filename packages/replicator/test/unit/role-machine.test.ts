import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Random } from 'raft-ts/testing';
import { describe, expect, it } from 'vitest';
import { activityDefaults, readinessDefaults } from '../../src/base/options.ts';
import { ClusterState } from '../../src/cluster/log/cluster-state.ts';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { policyOf } from '../../src/cluster/role/modes/policies.ts';
import { TrackAge } from '../../src/cluster/role/rank.ts';
import { epochOf, type Facts, type Input, type RoleState } from '../../src/cluster/role/state.ts';
import { initialState, step } from '../../src/cluster/role/step.ts';

const root = join(import.meta.dirname, '..', '..');
const options = {
  ...{ node: 'fw1', group: 'g', kernelIncarnation: 'boot', runId: 'run', writesKernel: true },
  ...{ activity: activityDefaults, readiness: readinessDefaults },
};

/** What may come next: an input, or an entry of the log. */
function drawInput(random: Random, { role }: RoleState, log: ClusterState): Input {
  const before = log.group('g');
  const activate = (node: string, attempt: string): Input => {
    const fields = { group: 'g', node, attempt, kernelIncarnation: 'boot', rollCallIndex: 0 };
    log.activate({ kind: CommandKind.activate, ...fields, expectedEpoch: before.epoch }, 1);
    return { kind: 'activation', index: random.pick([1, 100]), before };
  };
  const attempt = role.name === 'claiming' ? role.attempt : 'old';
  const epoch = epochOf(role);
  const plain = [
    'depart',
    'undrain',
    'restoring',
    'restored',
    'restored',
    'sequence-lost',
  ] as const;
  return random.pick<() => Input>([
    () => (role.name === 'starting' ? { kind: 'start', trackValue: 0 } : { kind: 'poll' }),
    () => (role.name === 'starting' ? { kind: 'poll' } : { kind: random.pick(plain) }),
    () => ({ kind: random.chance(0.05) ? random.pick(['resign', 'stop'] as const) : 'poll' }),
    () => activate('fw1', attempt),
    () => (random.chance(0.3) ? activate('fw2', String(random.next())) : { kind: 'poll' }),
    () => ({ kind: 'promoted', epoch }),
    () => ({ kind: random.chance(0.3) ? 'settled' : 'promoted', epoch }),
    () => (random.chance(0.3) ? { kind: 'refused', attempt } : { kind: 'poll' }),
  ])();
}

/** Walks the machine at random. Every state is frozen, so a step that changes its arguments throws. */
function* walk(seeds: number) {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const [random, log] = [new Random(seed), new ClusterState()];
    const policy = policyOf(random.pick(['follow', 'lead', 'strict', null] as const));
    let [state, isMaster, nowMs] = [initialState, false, 0];
    for (let count = 0; count < 60; count += 1) {
      if (random.chance(0.15)) isMaster = !isMaster;
      nowMs += random.chance(0.02) ? 4_000 : 10;
      const input = drawInput(random, state, log);
      const facts: Facts = {
        nowMs,
        log,
        quorumAgeMs: 0,
        appliedIndex: 1,
        kernelIndex: 1,
        replayedUntil: state.role.name === 'starting' ? Number.POSITIVE_INFINITY : 10,
        restore: 'none',
        isTableEmpty: false,
        missingHooks: null,
        shortage: null,
        vrrp: { state: isMaster ? 'MASTER' : 'BACKUP', mastering: isMaster, advertIntervalMs: 300 },
        peers: new Map(),
        cluster: {
          role: 'follower',
          leader: 'fw2',
          term: 1,
          commitIndex: 1,
          appliedIndex: 1,
          quorum: true,
          members: [],
        },
      };
      const next = step(options, policy, Object.freeze(state), input, facts);
      yield { next, isMaster, again: () => step(options, policy, state, input, facts) };
      state = next.state;
    }
  }
}

describe('the role state machine', () => {
  it("makes the transitions of the README's diagram, and no others", () => {
    const made = new Set<string>();
    for (const { next } of walk(1_000)) {
      for (const effect of next.effects) {
        if (effect.kind !== 'role' || effect.to.name === 'stopped') continue;
        const names = [effect.from.name, effect.to.name];
        // The diagram draws the two as one state from outside.
        const outer = names.map((name) => name.replace(/syncing|standby/, 'backup'));
        made.add((outer[0] === outer[1] ? names : outer).join(' --> '));
      }
    }
    const drawn = readFileSync(join(root, 'README.md'), 'utf8').match(/\w+ --> \w+(?=:)/g);
    expect([...made].sort()).toEqual(drawn?.sort());
  });

  it('H3 gives no weight to a standby that has booted and does not know the committed epoch yet', () => {
    const facts = (nowMs, quorum) => ({
      ...{ nowMs, log: new ClusterState(), appliedIndex: 0, kernelIndex: 0, peers: new Map() },
      ...{ missingHooks: null, shortage: null, vrrp: { state: 'BACKUP', advertIntervalMs: 300 } },
      cluster: { role: 'follower', commitIndex: 0, quorum, members: [] },
    });
    const next = (state, input, ...rest) =>
      step(options, policyOf('follow'), state, input, facts(...rest)).state;
    let state = next(initialState, { kind: 'start', trackValue: 0 }, 0, false);
    expect(state.trackAgeMs).toBe(TrackAge.old);
    for (const nowMs of [500, 1_000, 1_500, 2_000])
      state = next(state, { kind: 'poll' }, nowMs, true);
    expect(state.trackAgeMs).toBe(TrackAge.fresh);
  });

  it('does not become ready by an index from before another node activated', () => {
    const log = new ClusterState();
    const facts = {
      ...{
        nowMs: 0,
        log,
        appliedIndex: 0,
        kernelIndex: 0,
        peers: new Map(),
        isTableEmpty: true,
        restore: 'none',
      },
      ...{ missingHooks: null, shortage: null, vrrp: { state: 'BACKUP', advertIntervalMs: 300 } },
      cluster: { role: 'follower', commitIndex: 2, quorum: true, members: [{ id: 'fw1' }] },
    };
    const next = (state, input, more = {}) =>
      step(options, policyOf('follow'), state, input, { ...facts, ...more }).state;
    let state = next(next(initialState, { kind: 'start', trackValue: 0 }), { kind: 'poll' });
    state = next(state, { kind: 'commit-index', request: state.serial, index: 1 });
    expect(state.readiness.name).toBe('catching-up');
    const before = log.group('g');
    const fields = {
      group: 'g',
      node: 'fw2',
      attempt: 'a',
      kernelIncarnation: 'boot',
      rollCallIndex: 0,
    };
    log.activate({ kind: CommandKind.activate, ...fields, expectedEpoch: 0 }, 2);
    state = next(state, { kind: 'activation', index: 2, before });
    state = next(state, { kind: 'poll' }, { appliedIndex: 2, kernelIndex: 2 });
    expect(state.readiness.name).toBe('asking');
  });

  it('gives the same step for the same arguments', () => {
    for (const { next, again } of walk(20)) expect(again()).toEqual(next);
  });

  it("never lets a MASTER's entries be changed or deleted", () => {
    const modes = new Set<string>();
    for (const { isMaster, next } of walk(500)) if (isMaster) modes.add(next.state.injection);
    expect([...modes].sort()).toEqual(['active', 'addOnly', 'blocked']);
  });
});

describe('the sources', () => {
  const sources = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.startsWith('testing/'))
    .map((path) => {
      const text = readFileSync(join(root, 'src', path), 'utf8');
      return { path, code: text.replace(/\/\*[\s\S]*?\*\/|\/\/.*/g, '') };
    });
  const having = (pattern: RegExp) =>
    sources.filter(({ code }) => pattern.test(code)).map(({ path }) => path);

  it('assign the role in one file, and set the injection mode in one', () => {
    expect(having(/\.role = /)).toEqual(['cluster/role/step.ts']);
    expect(having(/\.setMode\(/)).toEqual(['wiring/group/traffic-group.ts']);
  });

  it('name a VRRP mode only in its type', () => {
    expect(having(/'(follow|lead|strict)'/)).toEqual(['base/options.ts']);
  });

  it('of role/ use no I/O, clock or randomness', () => {
    const impure =
      /'node:|\b(Date|process|console|performance|Promise|async|await|Clock|Logger|Kernel|Consensus)\b|Math\.random|set(Timeout|Interval|Immediate)/;
    expect(having(impure).filter((path) => path.startsWith('cluster/role/'))).toEqual([]);
    const imported = sources
      .filter(({ path }) => path.startsWith('cluster/role/'))
      .flatMap(({ path, code }) =>
        [...code.matchAll(/^import \{([^}]*)\} from '([^']+)'/gm)]
          .filter(([, , from]) => !join(path, '..', from!).startsWith('cluster/role/'))
          .map(([, names]) => names!.trim()),
      );
    expect([...new Set(imported)].sort()).toEqual(['CaptureState', 'isWitness']);
  });
});
