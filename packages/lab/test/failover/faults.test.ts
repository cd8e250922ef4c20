import { describe, expect, it } from 'vitest';
import {
  type CellOptions,
  type Fault,
  faults,
  measureCell,
  measureControl,
  shortcomings,
} from '../../src/index.ts';

const named = (name: string): Fault => faults.find((fault) => fault.name === name)!;

async function expectNoLoss(cell: CellOptions): Promise<void> {
  const result = await measureCell(cell);
  expect(shortcomings(result), JSON.stringify(result)).toEqual([]);
  expect(result.survived).toBe(200);
  expect(result.newConnections.established).toBeGreaterThan(20);
}

it.each([
  ['H1', 'cut-member-link'],
  ['H2', 'killed-daemon'],
])('%s: %s of the MASTER costs no connection, as with conntrackd', async (_, name) => {
  const cell = {
    fault: named(name),
    mode: 'follow',
    role: 'active',
    usesEveryMode: false,
  } as const;
  const [control] = await Promise.all([measureControl(cell), expectNoLoss(cell)]);
  expect(control).toMatchObject({ survived: 200, newConnections: { dead: 0, neverOpened: 0 } });
});

it('the control replicates: its sessions survive a power loss', async () => {
  expect(await measureControl({ fault: named('power-loss'), role: 'active' })).toMatchObject({
    survived: 200,
  });
});

describe.each(['follow', 'lead'] as const)('%s, in every replication mode:', (mode) => {
  const ownParts = faults.filter(({ isOwnPart }) => isOwnPart).map(({ name }) => name);

  it.each(ownParts)('%s of the MASTER costs no connection', (name) =>
    expectNoLoss({ fault: named(name), mode, role: 'active' }),
  );

  it('a daemon that restarts at once costs no connection', () =>
    expectNoLoss({ fault: named('killed-daemon'), mode, role: 'active', outageMs: 0 }));

  it('cut-member-link of a standby costs no connection', () =>
    expectNoLoss({ fault: named('cut-member-link'), mode, role: 'standby' }));
});

it.each([
  ['power-loss', 'standby'],
  ['frozen-machine', 'active'],
  ['killed-keepalived', 'active'],
  ['downed-interface', 'active'],
  ['split-vrrp', 'active'],
] as const)('follow: %s of the %s firewall costs no session and no flow', (name, role) =>
  expectNoLoss({ fault: named(name), mode: 'follow', role }),
);
