import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { HookRunner } from '../../src/host/hook-runner.ts';

const run = (hook, timeoutMs = 10_000) =>
  new HookRunner({ hook, timeoutMs }).run({ action: 'take', node: 'fw1', active: 'fw1', epoch: 7 });

it('passes its arguments as text, and reports the last line of stderr', async () => {
  const script = 'echo first >&2; echo "$0|$1|$RAFTWALL_EPOCH" >&2; exit 3';
  await expect(run(['/bin/sh', '-c', script, '$(id);*'])).rejects.toThrow(
    '/bin/sh exited with 3: $(id);*|take|7',
  );
  await expect(run(['/bin/true'])).resolves.toBeUndefined();
  await expect(run(['/no/such/hook'])).rejects.toThrow('could not be started (ENOENT)');
});

it('kills a hook that hangs, with its children', async () => {
  const { message } = await run(['/bin/sh', '-c', 'sleep 60 & echo $! >&2; wait'], 1_000).catch(
    (it) => it,
  );
  const [, pid] = /did not finish within 1000 ms: (\d+)$/.exec(message);
  const commandLine = () => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
    } catch {
      return '';
    }
  };
  await expect.poll(commandLine).toBe('');
});

it('does not report its arguments, which may be secrets', async () => {
  const hook = ['/bin/sh', '-c', 'echo "POST /?key=$0 failed" >&2; exit 1', 'hunter2hunter2'];
  await expect(run(hook)).rejects.toThrow('exited with 1: POST /?key=(hidden) failed');
});

it('waits for the children of a hook, kills those of one that fails, and leaves a service', {
  tags: ['long'],
}, async ({ onTestFinished }) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-hook-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const late = (name, code) => [
    '/bin/sh',
    '-c',
    `(sleep 0.5; : >"$0") & exit ${code}`,
    join(directory, name),
  ];
  await expect(run(late('failed', 1))).rejects.toThrow('exited with 1');
  await run(late('service', 0), 300);
  await run(late('awaited', 0), 2_000);
  const written = ['failed', 'service', 'awaited'].filter((it) => existsSync(join(directory, it)));
  expect(written).toEqual(['service', 'awaited']);
});
