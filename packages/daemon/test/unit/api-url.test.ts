import { expect, it } from 'vitest';
import { reachableHosts } from '../../src/pki/api-url.ts';

const addresses = (...cidrs) =>
  cidrs.map((cidr) => ({
    cidr,
    address: cidr.split('/')[0],
    family: cidr.includes(':') ? 'IPv6' : 'IPv4',
    internal: cidr.startsWith('127.'),
  }));

it('prefers the management network, then the inside, the outside and the member link, and takes no VIP', () => {
  const interfaces = {
    lo: addresses('127.0.0.1/8'),
    docker0: addresses('172.17.0.1/16'),
    sync: addresses('10.0.0.1/30', 'fe80::1/64'),
    wan: addresses('203.0.113.2/24', '203.0.113.1/24'),
    transit: addresses('10.1.0.2/24'),
    lan: addresses('192.168.0.1/24', '192.168.0.11/24'),
    mgmt: addresses('192.168.9.11/24'),
  };
  const vips = ['203.0.113.1', '10.1.0.1', '192.168.0.1'];
  expect(
    reachableHosts({ interfaces, vips, memberHosts: ['10.0.0.1'], uplinks: ['transit'] }),
  ).toEqual(['192.168.9.11', '192.168.0.11', '10.1.0.2', '203.0.113.2', '10.0.0.1']);
});

it('a member link that is the LAN is as good as that', () => {
  const interfaces = { wan: addresses('203.0.113.2/24'), lan: addresses('192.168.0.11/24') };
  const site = { interfaces, vips: ['192.168.0.1'], memberHosts: ['192.168.0.11'], uplinks: [] };
  expect(reachableHosts(site)[0]).toBe('192.168.0.11');
});
