import { expect, it, vi } from 'vitest';
import { watchedCluster } from '../support/watched-cluster.ts';

it('a firewall that has announced its stop is no standby', async () => {
  const { fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  expect(fw1.health).toMatchObject({ sessionsSafe: true, standbys: ['fw2'] });
  fw2.watch.announce('stop');
  expect(fw1.health).toMatchObject({ sessionsSafe: false, standbys: [], severity: 'warning' });
});

it('sessions are not safe until the keepalived of a lost standby has lowered its priority', async () => {
  const { clock, fw1, fw2, fw3 } = await watchedCluster();
  fw3.node.connected = false;
  await clock.advance(4_000);
  for (const { health } of [fw1, fw2])
    expect(health).toMatchObject({ sessionsSafe: false, standbys: ['fw2'] });
  await clock.advance(3_000);
  expect(fw1.health.sessionsSafe).toBe(true);
});

it('the proof of a standby that has returned counts only with its next report', async () => {
  const { clock, fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  const note = vi.spyOn(fw2.admin.board, 'note').mockReturnValue(undefined);
  fw2.node.connected = false;
  fw1.admin.board.check();
  fw2.node.connected = true;
  expect(fw1.health).toMatchObject({ sessionsSafe: false, standbys: ['fw2'] });
  note.mockRestore();
  await clock.advance(1_000);
  expect(fw1.health.sessionsSafe).toBe(true);
});

it('the stop of a MASTER that keeps the VIPs is no error until its deadline', async () => {
  const { cluster, clock, fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  fw1.watch.announce('stop');
  fw1.node.connected = false;
  cluster.elect('fw2');
  await clock.advance(15_000);
  expect(fw2.codes).toContain('no-active-node');
  expect(fw2.health).toMatchObject({ sessionsSafe: false, severity: 'warning' });
  await clock.advance(8_000);
  expect(fw2.health.severity).toBe('error');
});
