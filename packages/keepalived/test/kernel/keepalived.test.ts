import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { VrrpFollower, type VrrpLine } from '../../src/index.ts';
import type { VrrpState } from '../../src/vrrp-follower.ts';
import { VIPS, type VrrpNode, VrrpPair } from '../support/vrrp-pair.ts';

let pair: VrrpPair;

beforeEach(() => {
  pair = new VrrpPair();
});
afterEach(() => pair.close());

async function state(node: VrrpNode, wanted: VrrpState): Promise<void> {
  await expect.poll(() => node.follower.state, { interval: 20 }).toBe(wanted);
}

function holds(node: VrrpNode): boolean {
  return node.addresses.current().some((address) => VIPS.includes(address.split('/')[0]!));
}

it('A5 follows the level of the real keepalived', async () => {
  const [a, b] = pair.nodes;
  const signs: string[] = [];
  a.follower.on('change', ({ state, mastering }) => signs.push(`${state} ${mastering}`));
  a.startKeepalived();
  await state(a, 'MASTER');
  await expect.poll(() => holds(a)).toBe(true);
  expect(signs.at(-1)).toBe('MASTER true');
  // The first sign (an instance, an address) comes before the group says MASTER.
  expect(signs).toContain('BACKUP true');
  b.startKeepalived();
  await expect.poll(() => b.fifo.listenerCount('line')).toBe(1);
  await state(b, 'BACKUP');
  await a.stopKeepalived();
  await state(b, 'MASTER');
  await state(a, 'STOP');
  await expect.poll(() => [a.follower.mastering, b.follower.mastering]).toEqual([false, true]);
});

it('reads the same FIFO on through a restart of keepalived', async () => {
  const [a] = pair.nodes;
  a.startKeepalived();
  await state(a, 'MASTER');
  await a.stopKeepalived();
  await state(a, 'STOP');
  a.startKeepalived();
  await state(a, 'MASTER');
  expect(a.fifo.badLines).toBe(0);
});

it('reads on through a reload of keepalived', async () => {
  const [a] = pair.nodes;
  a.startKeepalived();
  await state(a, 'MASTER');
  await a.reloadKeepalived();
  expect(a.follower.state).toBe('MASTER');
  await a.stopKeepalived();
  // A line alone says STOP; the addresses would say BACKUP.
  await state(a, 'STOP');
});

it('A5 a reload that writes states and priorities again changes nothing, also where no address tells', async () => {
  const [a] = pair.nodes;
  const config = join(a.directory, 'keepalived.conf');
  const options = 'vrrp_notify_priority_changes\n  fifo_write_vrrp_states_on_reload';
  const text = readFileSync(config, 'utf8');
  writeFileSync(config, text.replace('global_defs {', `global_defs {\n  ${options}`));
  const instance = { instance: 'G1_eth0' };
  const single = new VrrpFollower({ instance }, { lines: a.fifo, addresses: null });
  single.start();
  a.track.set(1);
  a.startKeepalived();
  await state(a, 'MASTER');
  await expect.poll(() => single.state).toBe('MASTER');
  const lines: VrrpLine[] = [];
  const changes: VrrpState[] = [];
  a.fifo.on('line', (line) => lines.push(line));
  for (const follower of [a.follower, single]) {
    follower.on('change', (level) => changes.push(level.state));
  }
  await a.reloadKeepalived();
  // 2.2.7 says BACKUP_PRIORITY of the instances, which are MASTER.
  const group = { subject: 'GROUP', name: 'G1', state: 'MASTER', priority: 0 };
  const priority = { subject: 'INSTANCE', name: 'G1_eth0', state: null, priority: 120 };
  await expect.poll(() => lines).toEqual(expect.arrayContaining([priority, group]));
  expect(changes).toEqual([]);
  single.stop();
});

it('moves the virtual addresses by the track file, and keeps them when all files are 0', async () => {
  const [a, b] = pair.nodes;
  a.track.set(1);
  a.startKeepalived();
  await state(a, 'MASTER');
  b.startKeepalived();
  b.track.set(1);
  await expect.poll(() => existsSync(join(b.directory, 'vrrp.pid'))).toBe(true);
  await state(b, 'BACKUP');
  a.track.set(0);
  await state(b, 'MASTER');
  await state(a, 'BACKUP');
  await expect.poll(() => [holds(a), holds(b)]).toEqual([false, true]);
  const moves: VrrpState[] = [];
  b.follower.on('change', (level) => moves.push(level.state));
  b.track.close();
  // Four advertisements are enough to move the addresses; none may.
  await new Promise((resolve) => setTimeout(resolve, 4 * 300));
  expect(moves).toEqual([]);
  expect(holds(b)).toBe(true);
});

it('takes a track file that was removed for 0', async () => {
  const [a, b] = pair.nodes;
  a.track.set(1);
  a.startKeepalived();
  await state(a, 'MASTER');
  b.startKeepalived();
  b.track.set(1);
  await expect.poll(() => existsSync(join(b.directory, 'vrrp.pid'))).toBe(true);
  await state(b, 'BACKUP');
  rmSync(join(a.directory, 'state', 'ready'));
  await state(b, 'MASTER');
  await state(a, 'BACKUP');
});
