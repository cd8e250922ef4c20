import { execFileSync } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { TestRouter } from '../../../netlink/test/support/namespace.ts';
import { rulesetOf } from '../../src/steering/ruleset.ts';

/** After each pause it sends a datagram, and prints how many ICMP errors came back for it. */
const sender = `
  const { readFileSync } = require('node:fs');
  const { setTimeout: sleep } = require('node:timers/promises');
  const [type, steps] = JSON.parse(process.argv[1]);
  const errors = () =>
    type === 'udp6'
      ? Number(readFileSync('/proc/net/snmp6', 'utf8').match(/Icmp6InDestUnreachs\\s+(\\d+)/)[1])
      : Number(readFileSync('/proc/net/snmp', 'utf8').match(/^Icmp: \\d+ \\d+ \\d+ (\\d+)/m)[1]);
  const socket = require('node:dgram').createSocket(type);
  (async () => {
    for (const [pauseMs, host] of steps) {
      await sleep(pauseMs);
      const before = errors();
      await new Promise((resolve) => socket.send('x', 9, host, resolve));
      await sleep(200);
      console.log(errors() - before);
    }
    socket.close();
  })();
`;

const ruleset = rulesetOf({
  ...{ cookie: 'f123456789abcdef', boot: 1, layout: 1, insideCount: 1 },
  links: ['in', 'out'].map((name, at) => ({
    ...{ name, index: at + 2, mac: `02:00:00:00:00:0${at}` },
    ...{ isVeth: true, ports: [] },
  })),
  ...{ peers: [], vips: [], outsideVips: [], trackedFamilies: [] },
  ...{ insideNetworks: [], ownAddresses: [], sharedAddresses: [] },
});

it.each([
  { type: 'udp4', unrouted: '198.51.100.1', router: '10.1.0.1' },
  { type: 'udp6', unrouted: '2001:db8::1', router: 'fd01::1' },
])(
  '$type: a firewall that steers sends "network unreachable" only when the route stays away',
  ({ type, unrouted, router }) => {
    const site = new TestRouter();
    onTestFinished(() => site.dispose());
    const errorsFor = (...steps) => {
      const command = [process.execPath, '-e', sender, JSON.stringify([type, steps])];
      const output = execFileSync('ip', ['netns', 'exec', site.client.name, ...command]);
      return String(output).trim().split('\n').map(Number);
    };
    expect(errorsFor([0, unrouted]), 'a plain router').toEqual([1]);

    site.router.nft(ruleset.script([]));
    const [first, closedPort, later, next] = errorsFor(
      [0, unrouted],
      [0, router],
      [2_000, unrouted],
      [2_000, unrouted],
    );
    expect({ first, closedPort, later, next }).toEqual({
      first: 0,
      closedPort: 1,
      later: 1,
      next: 1,
    });
  },
);
