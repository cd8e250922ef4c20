import { CheckpointOpenError } from '@raftwall/flow-table';
import { SysctlError } from '@raftwall/netlink';
import { expect, it } from 'vitest';
import { operatorText } from '../../src/runtime/failure-text.ts';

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

it('does not take a read-only /proc/sys, as in a container, for a directory of the configuration', () => {
  const cause = errorOf('read-only file system', { code: 'EROFS' });
  const error = new SysctlError('NETLINK_SYSCTL_DENIED', 'nf_conntrack_events', 'no', { cause });
  expect(operatorText(error)).toMatch(/ on the host, in \/etc\/sysctl.d/);
});

it('leaves a bug to the stack trace', () => {
  expect(operatorText(new TypeError('x is not a function'))).toBeNull();
  expect(operatorText(errorOf('bad type', { code: 'ERR_INVALID_ARG_TYPE' }))).toBeNull();
});
