import { CheckpointOpenError } from '@raftwall/flow-table';
import { expect, it } from 'vitest';
import { operatorText } from '../../src/failure-text.ts';

const errorOf = (message: string, fields: object): Error =>
  Object.assign(new Error(message), fields);

it('gives the problem, its causes, and the remedy of the innermost cause', () => {
  const cause = errorOf('lock is held', { code: 'LEVEL_LOCKED' });
  expect(operatorText(new CheckpointOpenError('/data', { cause }))).toBe(
    'checkpoint in /data cannot be opened: lock is held. Stop the other raftwalld, or give this one its own node.dataDir.',
  );
});

it('knows a missing capability by the errno of a netlink error', () => {
  const error = errorOf('bind: EPERM (1)', { code: 'NETLINK_SYSTEM_CALL', errnoName: 'EPERM' });
  expect(operatorText(error)).toMatch(/^bind: EPERM \(1\)\. .*CAP_NET_ADMIN/);
});

it('leaves a bug to the stack trace', () => {
  expect(operatorText(new TypeError('x is not a function'))).toBeNull();
  expect(operatorText(errorOf('bad type', { code: 'ERR_INVALID_ARG_TYPE' }))).toBeNull();
});
