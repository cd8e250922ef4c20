import { expect, it } from 'vitest';
import { OwnAddresses } from '../../src/wiring/firewall/own-addresses.ts';

it('a VIP of keepalived.conf floats, also if the node first starts as MASTER and does not list it', () => {
  const [own, vip] = ['192.0.2.1', '192.0.2.100'];
  const addresses = new OwnAddresses(
    { node: 'fw1', virtualAddresses: () => [] },
    {
      addresses: { current: () => [own, vip], interfaces: () => new Map() },
      state: { members: () => [], member: () => undefined },
      clock: { nowMs: () => 0 },
      isMastering: () => true,
      declaredVips: () => [vip],
    },
  );
  addresses.check();
  expect(addresses.current).toMatchObject({ addresses: [own, vip], floating: [vip] });
});
