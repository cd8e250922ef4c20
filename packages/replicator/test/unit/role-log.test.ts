import { expect, it, vi } from 'vitest';
import { RoleLog } from '../../src/wiring/group/role-log.ts';

it.each([
  ['fw2', [['This node is MASTER, but fw2 is the active node']]],
  [null, []],
])('a fenced MASTER warns only of an active node that exists: %s', (active, warnings) => {
  const logger = { warn: vi.fn(), info: vi.fn() };
  const state = { group: () => ({ node: active, epoch: 2 }) };
  const log = new RoleLog({ node: 'fw1', group: 'default' }, { logger, state }, () => null);
  log.onRole({ name: 'active' }, { name: 'fenced' });
  expect(logger.warn.mock.calls.map(([, message]) => [message])).toEqual(warnings);
});
