import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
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

  it('sends no datagram while a rule stays loaded, and notices a flush at once', async () => {
    place.nft(trackIpv4);
    const probe = open(AF_INET);
    for (let round = 0; round < 10; round += 1) await probe.probe();
    const execute = vi.spyOn(commands, 'execute');
    expect(await probe.probe()).toBe(true);
    expect(execute).not.toHaveBeenCalled();
    place.run('nft flush ruleset');
    expect(await probe.probe()).toBe(false);
    probe.close();
  });

  it('sends one datagram for a family that stays untracked', async () => {
    const probe = open(AF_INET6);
    await probe.probe();
    const execute = vi.spyOn(commands, 'execute');
    expect(await probe.probe()).toBe(false);
    expect(execute).toHaveBeenCalledTimes(1);
    probe.close();
  });

  const nft = (rule: string): string[] => [
    'nft add table inet raw',
    'nft add chain inet raw out { type filter hook output priority raw ; }',
    `nft add rule inet raw out ${rule}`,
  ];
  const both = (suffix: string, rule: string): string[] =>
    ['iptables', 'ip6tables'].map((tool) => `${tool}${suffix} ${rule}`);

  it.each([
    ['notrack on lo', nft('oif lo notrack')],
    ['NOTRACK for all UDP', both('-nft', '-t raw -A OUTPUT -p udp -j NOTRACK')],
    ['legacy NOTRACK on lo', both('-legacy', '-t raw -A OUTPUT -o lo -j CT --notrack')],
    ['loopback dropped', nft('oif lo drop')],
    ['lo down', ['ip link set lo down']],
  ])('%s: tracking is reported until the ruleset is flushed', async (_, commandLines) => {
    const probes = [AF_INET, AF_INET6].map(open);
    for (const line of commandLines) place.run(line);
    probes.push(...[AF_INET, AF_INET6].map(open));
    const expectTracked = async (ipv4: boolean, ipv6: boolean): Promise<void> => {
      const tracked = await Promise.all(probes.map((probe) => probe.probe()));
      expect(tracked).toEqual([ipv4, ipv6, ipv4, ipv6]);
    };
    await expectTracked(false, false);
    place.nft(trackIpv4);
    await expectTracked(true, false);
    place.track();
    await expectTracked(true, true);
    place.run('nft flush ruleset');
    await expectTracked(false, false);
    for (const probe of probes) probe.close();
  });

  const stateRule = '-A FORWARD -p tcp --dport 22 -m conntrack --ctstate ESTABLISHED -j ACCEPT';

  it.each([
    [`iptables-nft ${stateRule}`, true, false],
    [`iptables-legacy ${stateRule}`, true, false],
    [`ip6tables-legacy ${stateRule}`, false, true],
    ['ip6tables-nft -t nat -A POSTROUTING -j MASQUERADE', false, true],
    ['iptables-legacy -t nat -A POSTROUTING -o eth0 -j SNAT --to 10.0.0.1', true, false],
    ['nft add rule inet n post oifname eth0 snat ip to 10.0.0.1', true, false],
    ['nft add rule inet n post oifname eth0 masquerade', true, true],
    ['iptables-legacy -A FORWARD -m comment --comment state -j ACCEPT', false, false],
  ])('the ruleset gives the same result as the datagram: %s', async (line, ipv4, ipv6) => {
    place.nft(natInet);
    place.run(line);
    const probes = [AF_INET, AF_INET6].map(open);
    const tracked = (): Promise<boolean[]> => Promise.all(probes.map((probe) => probe.probe()));
    expect(await tracked()).toEqual([ipv4, ipv6]);
    for (const exemption of nft('notrack')) place.run(exemption);
    expect(await tracked()).toEqual([ipv4, ipv6]);
    for (const probe of probes) probe.close();
  });

  it('notices at once that a table has gone with its owner', async () => {
    const owner = spawn('ip', ['netns', 'exec', place.name, 'nft', '--interactive']);
    owner.stdin.write('table ip owned { flags owner; chain c { ct state new counter; }; }\n');
    await expect.poll(() => place.run('nft list tables')).toContain('owned');
    for (const line of nft('notrack')) place.run(line);
    const probe = open(AF_INET);
    expect(await probe.probe()).toBe(true);
    owner.stdin.end();
    await once(owner, 'exit');
    expect(await probe.probe()).toBe(false);
    probe.close();
  });

  it("H9 raftwalld's own table does not count, and the operator's rules beside it do", async () => {
    place.nft(trackIpv4.replace('ip track', 'inet raftwall'));
    const probe = open(AF_INET);
    expect(await probe.probe()).toBe(false);
    place.run(`iptables-legacy ${stateRule}`);
    expect(await probe.probe()).toBe(true);
    probe.close();
  });

  it('cannot be opened for IPv6 where IPv6 is disabled', () => {
    place.run('sysctl -qw net.ipv6.conf.all.disable_ipv6=1');
    expect(() => open(AF_INET6)).toThrow('EADDRNOTAVAIL');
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

  it('sends one request while the ruleset does not change, and notices a change at once', () => {
    chains();
    chains();
    const send = vi.spyOn(NetlinkSocket.prototype, 'send');
    chains();
    expect(send).toHaveBeenCalledTimes(1);
    place.nft(natInet);
    expect(chains()).toEqual({ ipv4: true, ipv6: true });
  });

  it('opens no more sockets, however often it asks', () => {
    const send = vi.spyOn(NetlinkSocket.prototype, 'send');
    chains();
    const sockets = new Set(send.mock.contexts);
    place.nft(natInet);
    chains();
    expect(new Set(send.mock.contexts)).toEqual(sockets);
  });

  it('does not take a page of zeros for a ruleset without chains', () => {
    vi.spyOn(NetlinkSocket.prototype, 'receive').mockReturnValueOnce(64);
    expect(chains).toThrow('dump of the tables');
  });

  it('does not take the rest of a dump that failed for the next one', () => {
    vi.spyOn(NetlinkSocket.prototype, 'receive').mockReturnValueOnce(0);
    expect(chains).toThrow('dump of the tables');
    place.nft(natInet);
    expect(chains()).toEqual({ ipv4: true, ipv6: true });
  });

  it('repeats a dump that a reload has interrupted', () => {
    const filler = Array.from({ length: 1500 }, (_, i) => `chain c${i} {\n}`).join('\n');
    place.nft(`table inet filler {\n${filler}\n}\n${natInet}`);
    const { receive } = NetlinkSocket.prototype;
    let isReloaded = false;
    vi.spyOn(NetlinkSocket.prototype, 'receive').mockImplementation(function (
      this: NetlinkSocket,
      page,
    ) {
      const length = receive.call(this, page);
      // The dump resumes by position, and so skips the NAT chain.
      if (length > 1000 && !isReloaded) place.nft(`flush ruleset\n${natInet}`);
      isReloaded ||= length > 1000;
      return length;
    });
    expect(chains()).toEqual({ ipv4: true, ipv6: true });
    expect(isReloaded).toBe(true);
  });

  it('checks legacy iptables with CAP_NET_ADMIN alone', () => {
    const script = `const { NatProbe } = await import('@raftwall/netlink');
      console.log(JSON.stringify(new NatProbe().probe()));`;
    // Without CAP_DAC_OVERRIDE, root cannot read the lists either, but can still read the checkout.
    place.run('iptables-legacy -A FORWARD -j ACCEPT');
    place.run('ip6tables-legacy -t nat -A POSTROUTING -j MASQUERADE');
    place.run('chmod 0 /proc/net/ip_tables_names /proc/net/ip6_tables_names');
    const unprivileged = (): unknown => {
      const command = ['netns', 'exec', place.name, 'setpriv', '--bounding-set', '-all,+net_admin'];
      const node = [process.execPath, '--input-type=module', '--eval', script];
      return JSON.parse(execFileSync('ip', [...command, ...node], { encoding: 'utf8' }));
    };
    expect(unprivileged()).toEqual({ ipv4: false, ipv6: true });
    place.run('iptables-legacy -t nat -A POSTROUTING -j SNAT --to 10.0.0.1');
    place.run('ip6tables-legacy -t nat -F');
    expect(unprivileged()).toEqual({ ipv4: true, ipv6: false });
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
