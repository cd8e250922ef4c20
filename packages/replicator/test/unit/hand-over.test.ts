import { FlowAttribute } from '@raftwall/flow-table';
import { ConntrackStatus, ConntrackTcpFlag } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { site } from '../support/copying-site.ts';
import { established, flowOf, Status } from '../support/flows.ts';

const status = established | Status.srcNat;
const nat = (spec) => flowOf({ natTo: '192.168.1.100', natPort: 5_000, status, ...spec });
const kinds = {
  TCP: () =>
    Object.assign(nat({ timeoutSeconds: 431_990 }), {
      tcpFlagsOriginal: ConntrackTcpFlag.maxAckSet,
    }),
  UDP: () => nat({ protocol: 17, timeoutSeconds: 110 }),
  SIP: () => nat({ protocol: 17, timeoutSeconds: 3_590, helper: 'sip' }),
  'UDP with a timeout policy': () => nat({ protocol: 17, timeoutSeconds: 295 }),
  DCCP: () => nat({ protocol: 33, timeoutSeconds: 43_000 }),
  'TCP in a flowtable': () => {
    const flow = nat({ status: status | ConntrackStatus.offload, timeoutSeconds: 0, state: 0 });
    flow.attributes &= ~(FlowAttribute.tcp | FlowAttribute.timeout);
    return flow;
  },
};
const holders = ({ nodes }, flow) => nodes.filter(({ kernel }) => kernel.has(flow)).length;

async function start() {
  const it = await site();
  it.cluster.elect('fw2');
  await it.clock.advance(3_000);
  const failOver = () => {
    it.fw1.kill();
    it.fw1.setVrrp('BACKUP');
    it.fw2.setVrrp('MASTER');
    return it.clock.advance(3_000);
  };
  return { ...it, failOver };
}

it.each(Object.keys(kinds))(
  '%s that opened while the daemon was down is handed over',
  async (kind) => {
    const { cluster, clock, fw1, failOver } = await start();
    fw1.kernel.unobserved(kinds[kind]());
    await failOver();
    await fw1.start();
    await clock.advance(40_000);
    expect(holders(cluster, kinds[kind]())).toBe(3);
  },
);

describe.each(['TCP', 'UDP'])(
  '%s that was deleted meanwhile stays away after a snapshot',
  (kind) => {
    it.each(['had its row', 'had yet to apply its row', 'has lost its store'])(
      'the former MASTER %s',
      async (how) => {
        const { cluster, clock, fw1, fw2, failOver } = await start();
        fw1.deaf = how.includes('yet');
        fw1.kernel.born(kinds[kind]());
        await clock.advance(fw1.deaf ? 200 : 3_000);
        await failOver();
        expect(holders(cluster, kinds[kind]())).toBe(3);
        fw2.kernel.deletedBy(4_711, kinds[kind]());
        await clock.advance(2_000);
        if (how.includes('store')) fw1.loseCheckpoint();
        [fw1.deaf, fw1.connected] = [false, false];
        await fw1.start();
        await clock.advance(100);
        await fw1.restoreFrom(fw2);
        await clock.advance(40_000);
        expect(holders(cluster, kinds[kind]())).toBe(0);
      },
    );
  },
);

it('a firewall that has the VIPs while it gets a snapshot still hands its flows over', async () => {
  const { cluster, clock, fw1, fw2, failOver } = await start();
  fw1.kernel.unobserved(kinds.TCP());
  await failOver();
  fw1.setVrrp('MASTER');
  fw1.connected = false;
  await fw1.start();
  await clock.advance(100);
  await fw1.restoreFrom(fw2);
  fw1.setVrrp('BACKUP');
  await clock.advance(40_000);
  expect(holders(cluster, kinds.TCP())).toBe(3);
});
