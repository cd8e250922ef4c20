import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { hasCommit, olderTree } from '../../src/index.ts';
import {
  client,
  daemons,
  init,
  inside,
  kill,
  on,
  own,
  path,
  spawnInside,
  start,
  tokenOf,
  wait,
} from '../setup/loopback-nodes.ts';
import { releases } from './releases.ts';

const { commit } = releases.find(({ version }) => version === '0.5.0')!;
const way = 'upgrade to 0.6.0 first, or stop all members and upgrade them together';
/** A learner that has the log would be a voter by then. */
const promotionMs = 4_000;

it('a firewall that joins with release 0.5.0 is refused, and gets no vote until it is upgraded', async ({
  skip,
}) => {
  skip(!(await hasCommit(commit)), `this checkout lacks commit ${commit}`);
  const tree = await olderTree(commit);
  expect(init('y\n').status).toBe(0);
  await start(1);
  const raftwall = join(tree, 'packages/cli/bin/raftwall');
  const joined = inside([raftwall, 'join', tokenOf(1), ...own(2), '--no-start', '--yes']);
  expect(joined).toMatchObject({ status: 0 });
  const config = path(2, 'etc/raftwall/raftwall.yaml');
  const daemon = spawnInside([join(tree, 'packages/daemon/bin/raftwalld'), '--config', config]);
  daemons.set(2, daemon);
  let log = '';
  daemon.stderr.on('data', (chunk) => {
    log += chunk;
  });

  await expect.poll(() => on(1, 'status').stdout.replace(/\s+/g, ' '), wait).toContain(way);
  await expect.poll(() => log, wait).toContain('feature levels');
  await delay(promotionMs);
  expect(await client(1).status()).toMatchObject({
    quorum: true,
    members: [{ id: 'fw1' }, { id: 'fw2', role: 'learner', reachable: false }],
  });

  await kill(2);
  await start(2);
});
