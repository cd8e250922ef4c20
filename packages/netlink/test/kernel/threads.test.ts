import { AddressMonitor, Dumper } from '@raftwall/netlink';
import { expect, it, onTestFinished, vi } from 'vitest';
import { TestNamespace } from '../support/namespace.ts';

it('dumps and the address monitor start no worker, which would take 10 MiB each', async () => {
  const place = new TestNamespace('threads');
  const onWorker = vi.fn();
  process.on('worker', onWorker);
  onTestFinished(() => {
    process.off('worker', onWorker);
    place.dispose();
  });
  const options = { namespace: place.path };
  const monitor = new AddressMonitor(options, { onChange: vi.fn(), onFailure: vi.fn() });
  const dumper = new Dumper(options, { metrics: null });
  expect(await dumper.dump({}, () => undefined)).toMatchObject({ entries: 0 });
  await Promise.all([monitor.stop(), dumper.stop()]);
  expect(onWorker).not.toHaveBeenCalled();
});
