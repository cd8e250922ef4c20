import { expect, it } from 'vitest';
import { watchedCluster } from '../support/watched-cluster.ts';

it('a firewall that has announced its stop is no standby', async () => {
  const { fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  expect(fw1.health).toMatchObject({ sessionsSafe: true, standbys: ['fw2'] });
  fw2.watch.announce('stop');
  expect(fw1.health).toMatchObject({ sessionsSafe: false, standbys: [], severity: 'warning' });
});
