import { replicationDefaults } from '../../src/base/options.ts';
import { DataLoop } from '../../src/replication/data-thread/data-loop.ts';
import { activeCluster } from './fake-cluster.ts';
import { FakeKernel } from './fake-kernel.ts';
import { ManualClock } from './manual-clock.ts';

/** Two linked data threads whose nodes hang after the start. fw1 is active. */
export async function pair(mode = 'async') {
  const clock = new ManualClock();
  const { options } = (await activeCluster()).node('fw1').replicator;
  const replication = { ...replicationDefaults, default: mode };
  const nodes = ['fw1', 'fw2'].map((node, number) => {
    const [kernel, posted, sent] = [new FakeKernel(), [], []];
    const sendToPeer = (_, bytes) => {
      sent.push(bytes);
      queueMicrotask(() => nodes[1 - number].loop.onPeerMessage(node, bytes));
      return true;
    };
    const loop = new DataLoop({
      kernel,
      clock,
      replyQueue: kernel.replyQueue,
      sendToPeer,
      post: (it) => posted.push(it),
    });
    const peers = [`fw${2 - number}`];
    const groups = [{ mode: number === 0 ? 'active' : 'standby', epoch: 1, active: 'fw1' }];
    const settings = {
      number,
      peers,
      standbys: peers,
      hasQuorum: true,
      timeouts: options.applier,
      groups,
    };
    loop.onMessage({
      kind: 'start',
      id: 1,
      options: { ...options, node, replication },
      index: 0,
    });
    loop.onMessage({ kind: 'settings', settings });
    return { kernel, loop, posted, sent, settings };
  });
  await clock.advance(1);
  return { clock, fw1: nodes[0], fw2: nodes[1] };
}
