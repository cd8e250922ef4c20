import { expect, it } from 'vitest';
import { EXAMPLE_CONFIG } from '../../docgen/reference.ts';
import { parseConfig } from '../../src/config/index.ts';

const routingOf = (section: string) =>
  parseConfig(`${EXAMPLE_CONFIG}routing: ${section}`, 'raftwall.yaml').config.routing;

it('reads the routers as addresses or as host routes', () => {
  expect(routingOf('{ routers: "10.255.0.1/32, FD00::0:2/128", withdrawMs: 3s }')).toEqual({
    routers: ['10.255.0.1', 'fd00::2'],
    withdrawMs: 3_000,
  });
});

it.each(['10.255.0.0/24', 'fd00::/32', 'router1'])('refuses the router %s', (router) => {
  expect(() => routingOf(`{ routers: ["${router}"] }`)).toThrow(/routing\.routers.*an IP address/);
});
