import { expect, it } from 'vitest';
import { StandbyRoutes } from '../../src/health/path-checks/standby-routes.ts';
import { partName } from '../../src/health/path-checks/takeovers.ts';
import { layoutOf, linkOf } from '../support/layout.ts';

const route = { table: 254, origin: 'static', mtu: 1_500 };
const outward = { ...route, network: '0.0.0.0/0', hops: [{ link: 'wan', gateway: '192.0.2.1' }] };
const inward = { ...route, network: '10.0.0.0/24', hops: [{ link: 'lan', gateway: null }] };

/** Compares one path. `kernel.outward` is the standby's route to the server. */
function compare(kernel, activeOutward) {
  const routes = new StandbyRoutes({
    route: ({ source }) => (source === '10.0.0.5' ? kernel.outward : inward),
  });
  const layout = layoutOf([linkOf('lan', ['10.0.0.2/24']), linkOf('wan', ['192.0.2.9/24'])]);
  const counterparts = new Map(
    [...layout.links].map(([name, link]) => [name, { link, planned: link }]),
  );
  const legs = [
    { query: { source: '10.0.0.5', link: 'lan' }, result: activeOutward, comesWith: null },
    { query: { source: '203.0.113.5', link: 'wan' }, result: inward, comesWith: null },
  ];
  const takeovers = { ownOrigin: () => undefined, isLeftover: () => false };
  const inputs = { node: 'fw2', active: 'fw1', layout, counterparts, takeovers };
  return { routes, found: routes.compare([{ id: 1, legs }], inputs, 0) };
}

// Otherwise a route that is newer than the last inventory would seem to come with the takeover.
it('a route that the active node has lost counts as present on the standby', () => {
  const { found } = compare({ outward }, 'no-route');
  expect(found).toEqual({ worse: [], better: [1], present: [partName.route(outward)] });
});

it('a gap shows whether its route has come', () => {
  const kernel = { outward: 'no-route' };
  const [gap] = compare(kernel, outward).routes.gaps;
  expect(gap.hasRoute()).toBe(false);
  kernel.outward = outward;
  expect(gap.hasRoute()).toBe(true);
});
