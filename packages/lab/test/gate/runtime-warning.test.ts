import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { withMachines } from '../support/with-cluster.ts';

const script = "process.once('worker', () => process.emitWarning('on purpose'))";
const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(script)}`;

it('a warning of Node.js in a daemon fails the test', async () => {
  const options = { firewalls: 1, environment: () => ({ NODE_OPTIONS }) };
  const test = withMachines(options, async (cluster) => {
    onTestFinished(() => rmSync(cluster.directory, { recursive: true, force: true }));
    cluster.firewall('fw1').startRaftwall();
    const log = join(cluster.directory, 'fw1/run/raftwalld.log');
    await expect.poll(() => readFileSync(log, 'utf8')).toContain('on purpose');
  });
  await expect(test).rejects.toMatchObject({ code: 'LAB_RUNTIME_WARNING' });
});
