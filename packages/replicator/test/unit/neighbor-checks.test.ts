import { expect, it } from 'vitest';
import { NetworkModel } from '../../sim/paths/network-model.ts';
import { gatewayAddress, newSegments } from '../../sim/paths/segment.ts';
import { World } from '../../sim/world.ts';
import { Layout } from '../../src/path-checks/layout.ts';
import { NeighborChecks } from '../../src/path-checks/neighbor-checks.ts';

/** fw1 probes its neighbors, and the other firewalls only answer its doubts. So hours are cheap. */
function probingFirewall(ids = ['fw1', 'fw2'], lanGateways: readonly string[] = []) {
  const [world, segments] = [new World(1), newSegments()];
  const [first, ...peers] = ids.map((id) => {
    const model = new NetworkModel({ id, world, hasPower: true, instances: [] }, segments);
    const network = model.open();
    const own = { links: network.links(), additions: network.additions() };
    const layout = new Layout({ ...own, vips: [], floating: [], others: new Map() });
    return { id, model, layout, checks: new NeighborChecks(network) };
  });
  const { checks, layout, model } = first!;
  const gateways = [gatewayAddress, ...lanGateways];
  const wanted = Object.entries(segments).map(([name, { stations, ports }]) => {
    const addresses = stations.map((it) => it.address);
    const neighbors = {
      gateways: new Map(addresses.filter((it) => gateways.includes(it)).map((it) => [it, it])),
      hosts: addresses.filter((it) => !gateways.includes(it)),
      firewalls: ports.slice(1).map((it) => it.address),
    };
    return [name, neighbors] as const;
  });
  checks.setNeighbors(layout, new Map(wanted));

  const failed = new Set<string>();
  const run = (forMs: number): void => {
    const endMs = world.nowMs + forMs;
    while (world.nowMs < endMs) {
      const dueAtMs = Math.min(endMs, checks.dueAtMs);
      world.clock.setTimer(Math.max(0, dueAtMs - world.nowMs), () => {});
      while (world.nowMs < dueAtMs) world.clock.step();
      const { nowMs } = world;
      const doubts = checks.advance(peers.length, true, nowMs);
      for (const peer of doubts.length > 0 ? peers : [])
        checks.onEvidence(peer.id, peer.checks.onDoubts('fw1', doubts, peer.layout, nowMs), nowMs);
      for (const it of checks.findings('fw1', nowMs))
        if (it.state === 'fails') failed.add(it.interface);
    }
  };
  return { ...segments, checks, model, failed, run };
}

it('hosts that lose most replies fail nothing in half an hour', () => {
  const { lan, failed, run } = probingFirewall();
  for (const it of lan.stations) it.lossRate = 0.7;
  run(1_800_000);
  expect([...failed]).toEqual([]);
});

it('a gateway that has long been silent does not hasten the verdict on a dozing host', () => {
  const { lan, model, failed, run } = probingFirewall(['fw1', 'fw2'], ['192.168.10.1']);
  model.ports.lan.isIsolated = true;
  run(3_000);
  lan.stations[0]!.isSilent = true;
  run(30_000);
  lan.stations[1]!.lossRate = 0.6;
  run(600_000);
  expect([...failed]).toEqual([]);
});

it('hosts that fall asleep hold nothing up while another neighbor replies', () => {
  const { lan, checks, run } = probingFirewall();
  run(3_000);
  for (const it of lan.stations) it.isSilent = true;
  run(1_250);
  expect(checks.isPending(1)).toBe(false);
});

it.each([
  ['does not fail when the gateway is down for all', false],
  ['fails within 5 s when it blocks', true],
])('the only isolated port of three %s', (_, blocks) => {
  const { wan, model, failed, run } = probingFirewall(['fw1', 'fw2', 'fw3']);
  model.ports.wan.isIsolated = true;
  run(7_000);
  model.ports.wan.isBlocked = blocks;
  wan.stations[0]!.isSilent = !blocks;
  run(5_000);
  expect([...failed]).toEqual(blocks ? ['wan'] : []);
});

it.each([5_000, 6_050])('a new MASTER with isolated ports probes at once, at %d ms', (atMs) => {
  const { model, checks, run } = probingFirewall();
  model.ports.wan.isIsolated = true;
  run(atMs);
  checks.hurry(0);
  run(0.5);
  const watch = checks.watches.get('wan')!;
  expect(watch.awaitsFirstReply).toBe(true);
  run(200);
  expect(watch.hearing(atMs + 1, atMs + 200)).toBe(2);
});
