import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { noFindings } from '../../src/moves/judge/rule.ts';
import { holderOf, initialMoveState, stepMove } from '../../src/moves/machine/step.ts';

const root = join(import.meta.dirname, '../..');
const plan = { targets: ['fw2'], groups: ['default'] };
const refusal = { code: 'not-ready', message: 'no' };
const unclear = { conclusion: { nextTry: noFindings } };
const request = (kind, more = {}) => ({ kind: 'request', request: { id: kind, kind, ...more } });

/** What the effect of each state can deliver. */
const results = {
  checking: [
    { kind: 'checked', plan },
    { kind: 'checked', plan: { targets: [], groups: [] } },
    { kind: 'target-busy' },
    { kind: 'refused', refusal },
  ],
  sampling: [{ kind: 'sampled' }, { kind: 'target-busy' }, { kind: 'refused', refusal }],
  moving: [{ kind: 'moved' }, { kind: 'refused', refusal }],
  judging: ['nothing', 'some', 'all'].map((stops) => ({ kind: 'judged', stops })),
  returning: [{ kind: 'returned' }, { kind: 'returned', ...unclear }],
};

function machine() {
  let state = initialMoveState;
  const effects = [];
  const clock = { nowMs: 0 };
  const step = (input) => {
    const id = holderOf(state.activity);
    const next = stepMove(state, { id, ...input }, { ...clock, retryMs: 500 });
    state = next.state;
    effects.push(...next.effects);
    return state.activity.name;
  };
  const finished = () =>
    effects.flatMap(({ kind, move, outcome }) =>
      kind === 'finish' ? `${move.request.id}: ${outcome.refusal?.code ?? 'done'}` : [],
    );
  const moveOnce = () =>
    [{ kind: 'checked', plan }, { kind: 'sampled' }, { kind: 'moved' }].map(step);
  return { step, finished, moveOnce, clock, effects };
}

it("takes exactly the transitions of the README's diagram, and can always become idle", () => {
  const kinds = ['transfer', 'drain', 'removal', 'drill', 'failback', 'hand-over'];
  const starts = [
    ...kinds.flatMap((it) => [request(it), request(it, { isForced: true })]),
    { kind: 'reserve', id: 'other' },
    { kind: 'change-rules', id: 'rules' },
  ];
  const taken = new Set<string>();
  const walk = (state, inputs) => {
    for (const input of inputs) {
      const id = holderOf(state.activity);
      const next = stepMove(state, { id, ...input }, { nowMs: 0, retryMs: 500 }).state;
      const { name } = next.activity;
      taken.add(`${state.activity.name} ${name}`);
      // A state that could repeat for ever would overflow the stack.
      if (name !== 'idle') walk(next, results[name] ?? [{ kind: 'release' }]);
      expect(stepMove(next, request('stop'), { nowMs: 0 }).state.activity.name).toBe('checking');
    }
  };
  walk(initialMoveState, starts);
  const [, diagram] = /flowchart LR\n(.*?)```/s.exec(readFileSync(join(root, 'README.md'), 'utf8'));
  const drawn = [...diagram.matchAll(/(\S+) -->(?:\|.*\|)? (\S+)/g)].map(([, a, b]) => `${a} ${b}`);
  expect([...taken].sort()).toEqual(drawn.sort());
});

it('only the machine starts a chosen move', () => {
  const sources = ['src', '../daemon/src', '../admin-api/src/routes'].flatMap((directory) =>
    readdirSync(join(root, directory), { recursive: true })
      .filter((file) => file.endsWith('.ts'))
      .map((file) => ({ file, text: readFileSync(join(root, directory, file), 'utf8') })),
  );
  const filesWith = (pattern) =>
    sources
      .filter(({ text }) => pattern.test(text))
      .map((it) => it.file)
      .sort();
  // Each line has the callers of what the line before has found.
  expect(filesWith(/kind: CommandKind\.handover, group, target \}/)).toEqual([
    'moves/switchover.ts',
  ]);
  expect(filesWith(/departure\.(drain|leave)\(/)).toEqual(['wiring/node/node.ts']);
  expect(
    filesWith(/switchover\.(run|moveTraffic)\(|(node|member)\.(drain|leave)\((?!\[\]|persistent)/),
  ).toEqual(['moves/drill/drill.ts', 'moves/runner/carriers.ts']);
  expect(filesWith(/carrier\s*\.(go|back)\(|ask\(\w+, announceMove/)).toEqual([
    'moves/runner/move-runner.ts',
  ]);
  // That is the handler of `announceMove`.
  expect(filesWith(/blockers\.allowFailback\(/)).toEqual(['moves/runner/moves.ts']);
});

describe('turns', () => {
  it.each([
    ['a change of the rules', { kind: 'change-rules', id: 'held' }],
    ["another node's move", { kind: 'reserve', id: 'held' }],
  ])('M3: a command waits for %s', (_, hold) => {
    const { step } = machine();
    const held = step(hold);
    expect(step(request('drain'))).toBe(held);
    expect(step({ kind: 'release', id: 'held' })).toBe('checking');
  });

  it('a change of the rules waits for a move, and goes before the next one', () => {
    const { step } = machine();
    for (const input of [
      request('failback'),
      request('drain'),
      { kind: 'change-rules', id: 'rules' },
    ])
      expect(step(input)).toBe('checking');
    expect(step({ kind: 'refused', refusal })).toBe('changing-rules');
  });

  it('a move whose target is busy frees this node, and is given up in the end', () => {
    const { step, clock, finished } = machine();
    step(request('transfer'));
    expect(step({ kind: 'target-busy' })).toBe('idle');
    clock.nowMs = 500;
    expect(step({ kind: 'tick' })).toBe('checking');
    step({ kind: 'target-busy' });
    clock.nowMs = 120_000;
    expect(step({ kind: 'tick' })).toBe('idle');
    expect(finished()).toEqual(['transfer: busy']);
  });

  it('a target is free again when its origin falls silent', () => {
    const { step, clock } = machine();
    step({ kind: 'reserve', id: 'dead' });
    clock.nowMs = 10_000;
    expect(step({ kind: 'tick' })).toBe('idle');
  });

  it('a second command is refused, but not while a forced move is only being judged', () => {
    const { step, finished, moveOnce } = machine();
    step(request('transfer', { isForced: true }));
    step(request('drill'));
    moveOnce();
    step(request('drain'));
    expect(step({ kind: 'judged', stops: 'all' })).toBe('checking');
    expect(finished()).toEqual(['drill: busy', 'transfer: done']);
  });

  it('a stop gives up all other moves, and ignores their late results', () => {
    const { step, finished } = machine();
    for (const kind of ['failback', 'drain', 'stop', 'transfer']) step(request(kind));
    expect(step({ kind: 'checked', plan, id: 'failback' })).toBe('checking');
    expect(finished()).toEqual([
      'failback: transfer-failed',
      'drain: transfer-failed',
      'transfer: busy',
    ]);
  });
});

it('a move has three tries at most', () => {
  const { step, moveOnce } = machine();
  step(request('transfer'));
  const tryOnce = () => {
    moveOnce();
    step({ kind: 'judged', stops: 'some' });
    return step({ kind: 'returned', ...unclear });
  };
  expect([tryOnce(), tryOnce(), tryOnce()]).toEqual(['checking', 'checking', 'idle']);
});

it.each([
  ['some', 'idle'],
  ['all', 'returning'],
])('a hand-over after which %s sessions stop leads to %s', (stops, state) => {
  const { step, moveOnce } = machine();
  step(request('hand-over'));
  moveOnce();
  expect(step({ kind: 'judged', stops })).toBe(state);
});
