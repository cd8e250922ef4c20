import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { killIfHung } from '../mutation/watchdog.ts';

const limitMs = 200;

function watched(script: string): ChildProcess {
  const child = spawn('sh', ['-c', script]);
  onTestFinished(killIfHung(child, limitMs));
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

it.each(['while :; do :; done', 'read line'])('kills a process that hangs: %s', async (script) => {
  expect(await once(watched(script), 'exit')).toEqual([null, 'SIGKILL']);
});

it('spares a process that gets no CPU', async () => {
  const child = watched('kill -STOP $$');
  await sleep(3 * limitMs);
  expect(child.killed).toBe(false);
});
