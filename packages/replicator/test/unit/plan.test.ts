import { describe, expect, it } from 'vitest';
import { Verdict } from '../../src/path/peer-message.ts';
import { plan } from '../../src/path/plan.ts';
import { flowOf, Status } from '../support/flows.ts';

const [SYN_SENT, SYN_RECV, TIME_WAIT] = [1, 2, 7];
const use = (natPort: number, spec = {}) => flowOf({ natTo: '192.168.1.100', natPort, ...spec });
const standby = { mode: 'standby', forwards: true };
const record = { entry: 'missing', isLogged: false, source: 'peer', followsClose: false };
const found = { same: null, other: null, otherIs: 'new', hasRaced: false };

describe('a claim that arrives with its commit finds the clash of its NAT port', () => {
  const claim = { ...record, isLogged: true, source: 'claim' };
  const other = use(5_000, { sport: 2, state: SYN_SENT, status: Status.confirmed });

  it.each([
    ['alone', null],
    ["beside the entry of its tuple's earlier connection", use(5_001, { state: TIME_WAIT })],
  ])('%s', (_, same) => {
    const flow = use(5_000, { state: SYN_RECV });
    expect(plan(flow, claim, { ...found, same, other }, standby)).toEqual({
      command: 'create',
      verdict: Verdict.clashed,
    });
  });
});

it.each([
  [true, 'create'],
  [false, 'none'],
])(
  'a closed connection replaces an open entry only after its close (%s)',
  (followsClose, command) => {
    const [flow, same] = [use(5_001, { state: TIME_WAIT }), use(5_000)];
    expect(plan(flow, { ...record, followsClose }, { ...found, same }, standby).command).toBe(
      command,
    );
  },
);

it.each([
  ['spares a handshake that has restarted the entry', {}, 'none'],
  [
    "ends its own connection's handshake",
    { status: Status.confirmed | Status.seenReply },
    'update',
  ],
])('a close %s', (_, spec, command) => {
  const [flow, same] = [use(5_000, { state: TIME_WAIT }), use(5_000, { state: SYN_RECV, ...spec })];
  expect(plan(flow, { ...record, entry: 'present' }, { ...found, same }, standby).command).toBe(
    command,
  );
});
