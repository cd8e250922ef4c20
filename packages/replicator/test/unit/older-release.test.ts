import { expect, it } from 'vitest';
import { connectionProblem } from '../../src/health/facts/connection-problem.ts';
import { refusalOfReport } from '../../src/health/older-release.ts';
import { encodeReport } from '../../src/health/report.ts';

const way = 'upgrade to 0.6.0 first, or stop all members and upgrade them together';

const reportOf = (version: string): Uint8Array =>
  encodeReport({ version, notReadyReason: null, vrrp: {}, fenced: [], problems: [] }, 7);

it('a member of the previous release is not refused while the log has its level', () => {
  expect(refusalOfReport('fw2', reportOf('0.6.0'), 5)).toBeNull();
});

it('a member of 0.6.0 is refused once the log has a level that it lacks', () => {
  const message = refusalOfReport('fw2', reportOf('0.6.0'), 6);
  const found = connectionProblem(
    { id: 'fw2', address: '10.77.0.2:7650', reachable: false },
    { failure: { reason: 'feature-level', code: '', message }, silentMs: 0 },
  );
  expect(found?.problem.message).toBe(
    'fw2 runs 0.6.0, which is incompatible with this node: the cluster cannot be downgraded any more, so upgrade that member.',
  );
});

it('a report that cannot be read has no member refused', () => {
  expect(refusalOfReport('fw2', Buffer.from('{"version":'), 6)).toBeNull();
});

it('the problem and the connection error of a refused member give the way', () => {
  const found = connectionProblem(
    { id: 'fw2', address: '10.77.0.2:7650', reachable: false },
    {
      failure: { reason: 'feature-level', code: '', message: '' },
      silentMs: 0,
      inboundHost: null,
      isOutboundOnly: false,
    },
  );
  expect(found).toMatchObject({
    error: expect.stringContaining(way),
    problem: {
      code: 'member-refused',
      member: 'fw2',
      message: expect.stringContaining(way),
      remedy: expect.stringContaining('install 0.6.0 on this node'),
    },
  });
});
