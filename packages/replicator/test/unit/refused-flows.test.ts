import { FlowAttribute } from '@raftwall/flow-table';
import { describe, expect, it } from 'vitest';
import { KernelEventKind } from '../../src/base/ports.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { established, flowOf } from '../support/flows.ts';

const EPERM = 1;
const ENOENT = 2;
const EEXIST = 17;
const EINVAL = 22;
const ENOSPC = 28;
const EOPNOTSUPP = 95;
const sequenceAdjusted = 1 << 6;

const { helper, master, labels } = FlowAttribute;

describe('K12 EEXIST has two causes', () => {
  it('K12 EEXIST has two causes: of two flows with one reply tuple the newer in the log wins', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const older = flowOf({ sport: 1, natTo: '192.168.1.100', natPort: 9 });
    fw1.kernel.born(older);
    await cluster.clock.advance(100);
    // Its end is not heard of, and its port is given to the next flow.
    fw1.kernel.vanished(older);
    fw1.kernel.born(flowOf({ sport: 2, natTo: '192.168.1.100', natPort: 9 }));
    await cluster.clock.advance(100);
    expect(fw2.table.size).toBe(2);
    expect(fw2.kernel.has(flowOf({ sport: 2 }))).toBe(true);
    expect(fw2.kernel.has(older)).toBe(false);
    // The older one does not come back when it finds the newer one in its way.
    await fw2.replicator.resyncNow('test');
    expect(fw2.kernel.has(flowOf({ sport: 2 }))).toBe(true);
    expect(fw2.kernel.has(older)).toBe(false);
  });

  it('K12 EEXIST has two causes: what does not go out of the way is not deleted for ever', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kernel.unobserved(flowOf({ natTo: '192.168.1.100', natPort: 1111 }));
    let kept = 0;
    fw2.kernel.refuses = (verb) => {
      if (verb !== 'delete' || kept === 5) return 0;
      kept += 1;
      return EPERM;
    };
    fw1.kernel.born(flowOf({ natTo: '192.168.1.100', natPort: 2222 }));
    await cluster.clock.advance(100);
    const verbs = fw2.kernel.log.map((line) => line.split(' ')[0]);
    expect(verbs).toEqual(['create', ...Array(4).fill(['delete', 'create']).flat()]);
    expect(fw2.counters.kernelFailures).toEqual({ EEXIST: 1 });
  });

  it('K12 EEXIST has two causes: what had run out of time is gone when it is looked for', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    let expired = 1;
    fw2.kernel.refuses = (verb) => (verb === 'create' && expired-- > 0 ? EEXIST : 0);
    fw1.kernel.born(flowOf());
    await cluster.clock.advance(100);
    expect(fw2.kernel.has(flowOf())).toBe(true);
    expect(fw2.counters.kernelFailures).toEqual({});
  });

  it("K12 EEXIST has two causes: the same tuple, translated to a member's own address, is not touched", async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const own = flowOf({ natTo: '192.168.0.20', natPort: 1111 });
    fw2.kernel.born(own);
    fw1.kernel.born(flowOf({ natTo: '192.168.1.100', natPort: 2222 }));
    await cluster.clock.advance(100);
    expect(fw2.kernel.log).toEqual(['create 40000']);
    expect(fw2.kernel.get(own)!.replyL4 & 0xffff).toBe(1111);
    expect(fw2.counters.kernelFailures).toEqual({ EEXIST: 1 });
  });
});

describe('K13 one bad attribute loses no flow', () => {
  it.each([
    ['helper', helper, EOPNOTSUPP],
    ['master', master, ENOENT],
    ['labels', labels, ENOSPC],
    ['labels', labels, EINVAL],
  ])(
    'K13 one bad attribute loses no flow: without its %s (bit %i) after errno %i',
    async (name, bit, errno) => {
      const cluster = await activeCluster();
      const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
      fw2.kernel.refuses = (_, flow) => (flow.attributes & bit ? errno : 0);
      const flow = flowOf({ mark: 7 });
      flow.attributes |= bit;
      flow.helper = 'ftp';
      flow.masterProtocol = 6;
      fw1.replicator.first.parts.capture.handle(KernelEventKind.new, flow);
      fw1.replicator.first.parts.capture.flush();
      await cluster.clock.advance(100);
      expect(fw2.kernel.get(flow)?.mark).toBe(7);
      expect(fw2.counters.attributesRefused).toEqual({ [name]: 1 });
      expect(fw2.counters.kernelFailures).toEqual({});
      // The table keeps what this kernel does not want, and a later change still arrives.
      const changed = flowOf({ mark: 8 });
      fw1.replicator.first.parts.capture.handle(KernelEventKind.update, changed);
      fw1.replicator.first.parts.capture.flush();
      await cluster.clock.advance(100);
      expect(fw2.kernel.get(flow)?.mark).toBe(8);
      expect(fw2.counters.attributesRefused).toEqual({ [name]: 1 });
      expect(fw2.table.attributes(fw2.table.find(flow)) & bit).toBe(bit);
    },
  );

  it('K13 a promotion waits for the creates that are sent again', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const flow = flowOf({ helper: 'ftp' });
    flow.attributes |= labels;
    fw1.kernel.born(flow);
    await cluster.clock.advance(100);
    fw2.setMastering(true);
    fw2.kernel.needsRestore(flow);
    fw2.kernel.refuses = (_, { attributes }) => {
      if (attributes & helper) return EOPNOTSUPP;
      return attributes & labels ? ENOSPC : 0;
    };
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(200);
    expect(fw2.replicator.first.role.name).toBe('active');
    expect(fw2.kernel.has(flow)).toBe(true);
  });

  it('K13 one bad attribute loses no flow: an errno that no attribute explains is counted', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kernel.refuses = () => EINVAL;
    fw1.kernel.born(flowOf());
    await cluster.clock.advance(100);
    expect(fw2.counters.kernelFailures).toEqual({ 'errno 22': 1 });
    expect(fw2.kernel.log).toEqual(['create 40000']);
  });

  it('K13 one bad attribute loses no flow: sequence adjustment is injected with its values or the flow not at all', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const { capture } = fw1.replicator.first.parts;
    const flow = flowOf({ status: established | sequenceAdjusted });
    capture.handle(KernelEventKind.new, flow);
    capture.flush();
    await cluster.clock.advance(100);
    expect(fw2.table.size).toBe(1);
    expect(fw2.kernel.has(flow)).toBe(false);
    expect(fw2.counters.incomplete).toBeGreaterThan(0);
    flow.attributes = FlowAttribute.sequenceAdjustOriginal;
    flow.sequenceAdjustOriginal.offsetAfter = 3;
    capture.handle(KernelEventKind.update, flow);
    capture.flush();
    await cluster.clock.advance(100);
    expect(fw2.kernel.get(flow)?.sequenceAdjustOriginal.offsetAfter).toBe(3);
  });
});

describe('K14 holds', () => {
  it('K14 holds: an entry whose life is fixed is made anew when its hold has run down', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.born(flowOf({ protocol: 17, sport: 1 }));
    await cluster.clock.advance(100);
    const entry = fw2.kernel.get(flowOf({ protocol: 17, sport: 1 }))!;
    entry.status |= 1 << 10;
    entry.timeoutSeconds = 10;
    fw2.kernel.log.length = 0;
    await fw2.replicator.resyncNow('test');
    expect(fw2.kernel.log).toEqual(['delete 1', 'create 1']);
    expect(fw2.kernel.get(entry)!.timeoutSeconds).toBeGreaterThan(600);
  });
});
