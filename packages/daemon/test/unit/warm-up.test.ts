import * as replicator from '@raftwall/replicator';
import { SystemClock } from 'raft-ts';
import { expect, it, onTestFinished, vi } from 'vitest';
import { InjectBatch } from '../../src/data-thread/inject-batch.ts';
import { warmUp } from '../../src/data-thread/warm-up.ts';

it.each(['none', 'sync'])(
  'waits for real work, and then copies flows without the real ports, in mode %s',
  async (mode) => {
    const create = vi.spyOn(InjectBatch.prototype, 'create');
    onTestFinished(() => create.mockRestore());
    const options = {
      domain: { protocols: [1], virtualAddresses: [], peerAddresses: [] },
      replication: { ...replicator.replicationDefaults, default: mode },
      capture: replicator.captureDefaults,
      applier: replicator.applierDefaults,
      room: replicator.roomDefaults,
    };
    const real = { clock: new SystemClock(), kernel: null, sendToPeer: vi.fn(), post: vi.fn() };
    let isBusy = true;
    const done = warmUp(options, real, () => isBusy);
    await new Promise((resolve) => setTimeout(resolve, 100));
    expect(create).not.toHaveBeenCalled();
    isBusy = false;
    await done;
    expect(create.mock.calls.length).toBeGreaterThan(3_000);
    for (const port of [real.post, real.sendToPeer]) expect(port).not.toHaveBeenCalled();
  },
  30_000,
);
