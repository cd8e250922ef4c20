import { FlowTable, OperationWriter } from '@raftwall/flow-table';
import { expect, it } from 'vitest';
import { FlowClasses } from '../../src/health/path-checks/flow-classes.ts';
import type { Network, Route, RouteQuery } from '../../src/health/path-checks/network.ts';
import { NetworkIndex } from '../../src/health/path-checks/network-index.ts';
import { PathSample } from '../../src/health/path-checks/path-sample.ts';
import { type FlowSpec, flowOf, Status } from '../support/flows.ts';
import { layoutOf } from '../support/layout.ts';

function routeOf(network: string, link: string, table = 254): Route {
  return { network, table, origin: 'static', hops: [{ link, gateway: null }], mtu: 1_500 };
}

const routes = [
  routeOf('192.168.0.0/24', 'lan'),
  routeOf('0.0.0.0/0', 'wan'),
  routeOf('10.9.0.0/24', 'dmz'),
];
const index = new NetworkIndex(routes.map((it) => [it.network, it]));
const anyPacket = { from: '0.0.0.0/0', to: '0.0.0.0/0', ipProtocol: 0, portRanges: [] };
const rules = [{ ...anyPacket, mark: 7, markMask: 255, table: 7, isVirtual: false }];
const layout = layoutOf();

it.each<[string, FlowSpec, boolean, string[]]>([
  ['to another network', { dst: '10.9.0.1' }, false, ['dmz']],
  ['from another network', { src: '10.9.0.1' }, false, ['dmz']],
  ['to another network, with too many routes to read', { dst: '10.9.0.1' }, true, ['dmz']],
  ['with the mark of an ip rule', { mark: 7 }, false, ['spare']],
  ['without a reply', { dst: '10.9.0.1', status: Status.confirmed }, false, []],
])('the sample of 2,100 common flows and one %s', (_, rare, isPartial, rareLinks) => {
  const [table, writer] = [new FlowTable({}, { nowMs: () => 0 }), new OperationWriter()];
  const common = flowOf();
  for (let port = 1; port <= 2_100; port += 1) {
    common.originalL4 = (port << 16) | 22;
    common.replyL4 = (22 << 16) | port;
    writer.create(common);
  }
  writer.create(flowOf(rare));
  table.apply(writer.finish(), () => {});
  let queries = 0;
  const route = ({ destination, mark }: RouteQuery): Route => {
    const found = index.findText(destination)!;
    queries += 1;
    return mark === 7 && found === routes[1] ? routeOf('0.0.0.0/0', 'spare', 7) : found;
  };
  const network = { route } as Network;
  const sample = new PathSample({ table, network, carries: () => true, isMismatched: () => false });
  const classes = new FlowClasses({ routes, rules, isPartial, neighbors: [] }, layout);
  for (const nowMs of [0, 2_000]) sample.scan({ layout, classes, marks: [], version: '1' }, nowMs);

  const links = sample.paths.flatMap((it) => it.routes!).map((it) => it.hops[0]!.link);
  expect(new Set(links)).toEqual(new Set(['lan', 'wan', ...rareLinks]));
  expect(queries).toBeLessThanOrEqual(8);
});
