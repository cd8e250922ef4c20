import {
  AF_INET,
  AF_INET6,
  CommandChannel,
  NatProbe,
  NetlinkSocket,
  TrackingProbe,
} from '@raftwall/netlink';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { TestNamespace } from '../support/namespace.ts';

let place: TestNamespace;

beforeEach(() => {
  place = new TestNamespace('hooks');
});

afterEach(() => {
  vi.restoreAllMocks();
  place.dispose();
});

const trackIpv4 = `table ip track {
  chain forward { type filter hook forward priority 0; ct state established counter; }
}`;

const natInet = `table inet n {
  chain post { type nat hook postrouting priority 100; }
}`;

describe('TrackingProbe', () => {
  let commands: CommandChannel;
  const open = (family: number): TrackingProbe =>
    new TrackingProbe(family, commands, { namespace: place.path });

  beforeEach(() => {
    commands = new CommandChannel(
      { namespace: place.path },
      { onFailure: (error) => expect.fail(error.message), metrics: null },
    );
  });

  afterEach(() => commands.stop());

  it('K15 room and hooks: a flush between the datagram and the look at its entry is no end of tracking', async () => {
    place.track();
    vi.spyOn(commands, 'execute').mockImplementationOnce((batch) => {
      place.run('conntrack -F');
      return commands.execute(batch);
    });
    const probe = open(AF_INET);
    expect(await probe.probe()).toBe(true);
    probe.close();
  });

  it('waits for a place in the queue of commands', async () => {
    place.track();
    const probes = Array.from({ length: commands.freePlaces + 2 }, () => open(AF_INET));
    expect(await Promise.all(probes.map((probe) => probe.probe()))).not.toContain(false);
    for (const probe of probes) probe.close();
  });

  it('sends nothing on descriptors that were closed meanwhile', async () => {
    const probe = open(AF_INET);
    const tracked = probe.probe();
    probe.close();
    await expect(tracked).rejects.toThrow('tracking probe is closed');
  });

  it('K15 room and hooks: says whether a family is tracked, also after a flush that leaves the entries', async () => {
    const probes = [AF_INET, AF_INET6].map(open);
    const tracked = (): Promise<boolean[]> => Promise.all(probes.map((probe) => probe.probe()));
    expect(await tracked()).toEqual([false, false]);
    place.nft(trackIpv4);
    expect(await tracked()).toEqual([true, false]);
    place.track();
    expect(await tracked()).toEqual([true, true]);
    expect(await tracked()).toEqual([true, true]);
    expect(place.conntrackRows()).toEqual([]);
    place.run(
      'conntrack -I -p udp -s 10.0.0.1 -d 10.0.0.2 --sport 1 --dport 2 --timeout 100 -u SEEN_REPLY',
    );
    place.run('nft flush ruleset');
    expect(await tracked()).toEqual([false, false]);
    expect(place.conntrackRows()).toHaveLength(1);
    for (const probe of probes) probe.close();
  });
});

describe('NatProbe', () => {
  let probe: NatProbe;
  const chains = (): unknown => probe.probe();

  beforeEach(() => {
    probe = new NatProbe({ namespace: place.path });
  });

  afterEach(() => probe.close());

  it('V3 liveness: closes no socket, which would wait for a ruleset that is being loaded', () => {
    const close = vi.spyOn(NetlinkSocket.prototype, 'close');
    chains();
    chains();
    expect(close).not.toHaveBeenCalled();
  });

  it('asks by one socket, however often', () => {
    const send = vi.spyOn(NetlinkSocket.prototype, 'send');
    chains();
    chains();
    expect(new Set(send.mock.contexts).size).toBe(1);
  });

  it('does not take a page of zeros for a ruleset without chains', () => {
    vi.spyOn(NetlinkSocket.prototype, 'receive').mockReturnValueOnce(64);
    expect(chains).toThrow('dump of the chains');
  });

  it('does not take the rest of a dump that failed for the next one', () => {
    vi.spyOn(NetlinkSocket.prototype, 'receive').mockReturnValueOnce(0);
    expect(chains).toThrow('dump of the chains');
    place.nft(natInet);
    expect(chains()).toEqual({ ipv4: true, ipv6: true });
  });

  it('K15 room and hooks: lists the families that have a NAT chain', () => {
    expect(chains()).toEqual({ ipv4: false, ipv6: false });
    place.run('iptables -t nat -A POSTROUTING -o lo -j SNAT --to 10.0.0.1');
    expect(chains()).toEqual({ ipv4: true, ipv6: false });
    place.run('iptables -t nat -F');
    expect(chains()).toEqual({ ipv4: true, ipv6: false });
    place.run('nft flush ruleset');
    expect(chains()).toEqual({ ipv4: false, ipv6: false });
    place.nft(natInet);
    expect(chains()).toEqual({ ipv4: true, ipv6: true });
  });
});
