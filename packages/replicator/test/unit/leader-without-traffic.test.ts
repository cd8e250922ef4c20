import { expect, it } from 'vitest';
import { activityDefaults } from '../../src/base/options.ts';
import { none } from '../../src/cluster/role/modes/none.ts';
import { initialPlacement, stepPlacement } from '../../src/cluster/role/placement.ts';
import { initialState } from '../../src/cluster/role/step.ts';

it.each([
  [true, 'fw3', 'fw3'],
  [true, 'nobody', undefined],
  [false, 'fw3', undefined],
])(
  'without VRRP, a leader that shuns traffic (%s) yields if %s is ready',
  (shunsTraffic, ready, target) => {
    const members = ['fw1', 'fw2', 'fw3'].map((id) => ({ id, role: 'follower', reachable: true }));
    const facts = {
      nowMs: 1_000,
      cluster: { role: 'leader', quorum: true, members },
      log: { group: () => ({}), groups: () => [], member: (id) => ({ ready: id === ready }) },
      groups: [{ name: 'default', vrrp: 'MASTER', state: { ...initialState, shunsTraffic } }],
    };
    const options = { node: 'fw1', activity: activityDefaults };
    const { move } = stepPlacement(
      options,
      none.moveLeader,
      initialPlacement,
      { kind: 'poll' },
      facts,
    );
    expect(move?.target).toBe(target);
  },
);
