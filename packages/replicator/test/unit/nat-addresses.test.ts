import { describe, expect, it } from 'vitest';
import { Domain } from '../../src/replication/flows/domain.ts';
import { activeCluster, FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const NAT = '203.0.113.7';
const nodesOf = ({ nodes }: FakeCluster) => nodes as [FakeNode, FakeNode, FakeNode];
const counts = (cluster: FakeCluster) => cluster.nodes.map(({ kernel }) => kernel.count());
function add(node: FakeNode, address = NAT, name = 'wan') {
  node.interfaces.set(address, name);
  node.setAddresses([...node.addresses, address]);
}
const remove = (node: FakeNode) => node.setAddresses(node.addresses.filter((it) => it !== NAT));
const snat = (sport = 1) => flowOf({ sport, natTo: NAT, protocol: 17, timeoutSeconds: 600 });

function dnat() {
  const flow = flowOf({ sport: 2, dst: NAT });
  flow.replySource.set(flowOf().replySource);
  return flow;
}

describe('K1 NAT addresses', () => {
  it('K1: flows with NAT to an address that all firewalls have are replicated, and flows that end there are not', async () => {
    const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
    for (const node of cluster.nodes) add(node);
    await cluster.start();
    const [fw1] = nodesOf(cluster);
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(300);
    for (const flow of [snat(), dnat(), flowOf({ sport: 3, dst: NAT })]) fw1.kernel.born(flow);
    await cluster.clock.advance(60_000);
    expect(counts(cluster)).toEqual([3, 2, 2]);
  });

  it('K1: they are replicated as soon as a second firewall has the address', async () => {
    const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
    const [fw1, fw2] = nodesOf(cluster);
    add(fw1);
    await cluster.start();
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(300);
    fw1.kernel.born(snat());
    await cluster.clock.advance(300);
    expect(counts(cluster)).toEqual([1, 0, 0]);
    add(fw2);
    await cluster.clock.advance(300);
    expect(counts(cluster)).toEqual([1, 1, 1]);
  });

  it('K1: an address that the MASTER gains is a VIP, also after restarts and moves', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    add(fw1);
    fw1.kernel.born(snat(1));
    await cluster.clock.advance(5_000);
    fw1.kill();
    await fw1.start();
    await cluster.clock.advance(1_000);
    fw1.kernel.born(snat(2));
    await cluster.clock.advance(100);
    // keepalived moves the addresses one by one, and reports afterwards.
    fw1.setVrrp('BACKUP');
    add(fw2);
    await cluster.clock.advance(200);
    remove(fw1);
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(5_000);
    fw2.kernel.born(snat(3));
    await cluster.clock.advance(60_000);
    expect(counts(cluster)).toEqual([3, 3, 3]);
    expect(fw2.replicator.parts.firewall.ownAddresses.current.floating).toContain(NAT);
  });

  it('K1: so is one that it gained while its daemon was down', async () => {
    const cluster = await activeCluster();
    const [fw1] = nodesOf(cluster);
    fw1.kill();
    add(fw1);
    for (const flow of [snat(), flowOf({ natTo: '192.168.0.10' })]) fw1.kernel.born(flow);
    await fw1.start();
    await cluster.clock.advance(1_000);
    expect(counts(cluster)).toEqual([2, 1, 1]);
  });

  it('K1: an address that the MASTER gave up long before a move may be a routed pool', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    add(fw1);
    fw1.kernel.born(snat());
    await cluster.clock.advance(500);
    remove(fw1);
    await cluster.clock.advance(5_000);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    add(fw2, '198.51.100.7');
    await cluster.clock.advance(5_000);
    expect(counts(cluster)).toEqual([1, 1, 1]);
  });

  it('K1: an address that a firewall had as a standby stays its own', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    add(fw2);
    await cluster.clock.advance(3_000);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(500);
    fw2.kernel.born(snat());
    await cluster.clock.advance(30_000);
    expect(counts(cluster)).toEqual([0, 1, 0]);
  });
});

describe.each(['dies', 'steps back', 'releases it'])(
  'K1 a leased NAT address whose MASTER %s',
  (end) => {
    async function afterTakeover(prepare: (node: FakeNode, at: number) => void = () => {}) {
      const cluster = await activeCluster();
      const [fw1, fw2, fw3] = nodesOf(cluster);
      cluster.nodes.forEach(prepare);
      await cluster.clock.advance(3_000);
      add(fw1);
      for (const flow of [snat(), flowOf({ sport: 2 })]) fw1.kernel.born(flow);
      await cluster.clock.advance(100);
      expect(counts(cluster)).toEqual([2, 2, 2]);
      if (end === 'releases it') remove(fw1);
      await cluster.clock.advance(100);
      if (end === 'dies') {
        fw1.kill();
        fw1.connected = false;
        cluster.elect('fw2');
      } else fw1.setVrrp('BACKUP');
      fw2.setVrrp('MASTER');
      const expectFlows = async (afterMs: number, flows: number) => {
        await cluster.clock.advance(afterMs);
        for (const { kernel, table } of [fw2, fw3])
          expect([kernel.count(), table.size]).toEqual([flows, flows]);
      };
      return { fw2, expectFlows };
    }

    it('keeps its flows until it arrives, whatever else the next MASTER has or gains', async () => {
      const { fw2, expectFlows } = await afterTakeover((node, at) => add(node, `10.9.0.${at + 1}`));
      add(fw2, '2001:db8::7');
      add(fw2, '169.254.3.4');
      add(fw2, '198.51.100.7', 'wan2');
      await expectFlows(120_000, 2);
      add(fw2);
      await expectFlows(15_000, 2);
    });

    it('loses its flows when the next MASTER gains another address there', async () => {
      const { fw2, expectFlows } = await afterTakeover();
      await expectFlows(12_000, 2);
      add(fw2, '198.51.100.7');
      await expectFlows(500, 1);
    });

    it('loses its flows if the standbys have leases of their own', async () => {
      const { expectFlows } = await afterTakeover(
        (node, at) => at > 0 && add(node, `198.51.100.${at}`),
      );
      await expectFlows(5_000, 1);
    });
  },
);

it('K1: ignoreEndpoints tests the client and the server, and no NAT address', () => {
  const options = {
    ...{ protocols: [6, 17], ignorePrefixes: [], onlyPrefixes: [], zones: [] },
    ...{ virtualAddresses: [], peerAddresses: [] },
  };
  const flows = [snat(), dnat(), flowOf({ src: NAT }), flowOf({ dst: NAT })];
  const reasons = (filter: object) =>
    flows.map((flow) => new Domain({ ...options, ...filter }).reasonAgainst(flow));
  expect(reasons({ ignoreEndpoints: ['203.0.113.0/24'] })).toEqual([
    ...[null, null, 'ignored-endpoint', 'ignored-endpoint'],
  ]);
  expect(reasons({ ignorePrefixes: ['203.0.113.0/24'] })).toEqual(
    flows.map(() => 'ignored-address'),
  );
});
