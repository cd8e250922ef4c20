import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { recordHeld } from '../support/held-packets.ts';
import { TestRouter } from '../support/namespace.ts';

/** Node.js has no raw sockets. Arguments: the host, and the number of packets. */
const SEND_ACKS = `
  use Socket qw(:all);
  my (undef, $to) = getaddrinfo($ARGV[0], '', { flags => AI_NUMERICHOST });
  socket(my $raw, $to->{family}, SOCK_RAW, IPPROTO_TCP) or die $!;
  my $ack = pack('nnNNCCnnn', 80, 4000, 1, 1, 0x50, 0x10, 1000, 0, 0);
  for (1 .. $ARGV[1]) {
    send($raw, $ack, 0, $to->{addr}) or die $!;
    select(undef, undef, undef, 0.0005);
  }`;

it.each(['10.1.0.2', 'fd01::2'])(
  'a bare ACK to %s without a flow is held when it is repeated, and a flood of them has a budget',
  async (host) => {
    const net = new TestRouter();
    onTestFinished(() => net.dispose());
    const held = await recordHeld(net.router, { selectors: [], holdsArrivals: true });
    const perl = ['netns', 'exec', net.server.name, 'perl', '-e', SEND_ACKS, host];
    const send = (count) => promisify(execFile)('ip', [...perl, `${count}`]);

    await send(2);
    await expect.poll(() => held.map(({ kind }) => kind)).toEqual(['challenge']);

    const startMs = performance.now();
    await send(2_000);
    const seconds = (performance.now() - startMs) / 1_000;
    expect(held.length).toBeGreaterThan(100);
    expect(held.length).toBeLessThan(400 + 200 * seconds);
  },
);
