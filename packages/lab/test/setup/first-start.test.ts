import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { client, data, kill, path, spawnInside, start, wait } from './loopback-nodes.ts';
import { describe, ids, up } from './loopback-up.ts';

const RAFTWALLD = join(import.meta.dirname, '../../../daemon/bin/raftwalld');
const KILLER = join(import.meta.dirname, '../support/kill-after-write.cjs');
const secret = randomBytes(32).toString('hex');

/** Runs the daemon until it exits, or has a quorum as a voter. It is killed then. */
async function runOnce(n: number, ...environment: readonly string[]) {
  const config = path(n, 'etc/raftwall/raftwall.yaml');
  const daemon = spawnInside(['env', ...environment, RAFTWALLD, '--config', config]);
  onTestFinished(() => void daemon.kill('SIGKILL'));
  const closed = once(daemon, 'close');
  let log = '';
  daemon.stderr.on('data', (chunk) => (log += chunk));
  const outcome = async () => {
    const end = daemon.exitCode ?? daemon.signalCode;
    if (end !== null) return end;
    const { quorum, role } = await client(n).status();
    return quorum && role !== 'learner' && 'voter';
  };
  const end = await vi.waitUntil(() => outcome().catch(() => false), wait);
  daemon.kill('SIGKILL');
  await closed;
  return { end, log };
}

/** @returns The files and directories after whose creation the daemon was killed. */
async function killAtEachStep(n: number): Promise<readonly string[]> {
  const list = path(n, 'killed-after');
  writeFileSync(list, '');
  for (;;) {
    const { end, log } = await runOnce(n, `NODE_OPTIONS=-r ${KILLER}`, `KILLED_AFTER=${list}`);
    const steps = readFileSync(list, 'utf8').trim().split('\n');
    if (end === 'voter') return steps;
    expect(end, `after ${steps.at(-1)}: ${log}`).toBe('SIGKILL');
  }
}

it('U4 a node that is killed at each step of the formation goes on by itself', async () => {
  describe(1, secret, { 1: 1 });
  expect(up(1).status).toBe(0);
  expect(await killAtEachStep(1)).toEqual(expect.arrayContaining(['log', 'table', 'vote']));
  await start(1);
});

it('U4 a node that is killed at each step of its first join goes on by itself', async () => {
  describe(2, secret, { 1: 1, 2: 2 });
  expect(up(2).status).toBe(0);
  expect(await killAtEachStep(2)).toEqual(
    expect.arrayContaining(['ca.key', 'ca.pem', 'local.yaml', 'log', 'table', 'joining', 'vote']),
  );
  await start(2);
  expect([await ids(1), await ids(2)]).toEqual([1, 2].map(() => ['fw1', 'fw2']));
  await expect.poll(() => existsSync(data(2, 'joining')), wait).toBe(false);
});

it.each([
  [2, 'directory'],
  [2, 'files'],
  [1, 'directory'],
  [1, 'files'],
])('U4 fw%i is refused if it has lost the %s of its log', async (n, lost) => {
  await kill(n);
  const [log, copy] = [data(n, 'log'), path(n, 'log-copy')];
  renameSync(log, copy);
  if (lost === 'files') mkdirSync(log);
  const outcome = await runOnce(n);
  expect(outcome).toEqual({ end: 78, log: expect.stringContaining('but no Raft log') });
  renameSync(copy, log);
  await start(n);
});
