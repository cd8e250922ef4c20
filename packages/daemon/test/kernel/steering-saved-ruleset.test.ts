import { expect, it, onTestFinished } from 'vitest';
import { TestNamespace } from '../../../netlink/test/support/namespace.ts';
import { rulesetOf } from '../../src/steering/ruleset.ts';

const names = ['in0', 'in.1', 'out0'];
const macOf = (slot, link) => `02:00:00:00:0${link}:0${slot}`;

it.each([[[]], [[1]], [[1, 2]]])(
  'nft lists the steering rules for the peers %j, and loads its listing',
  (slots) => {
    const host = new TestNamespace('steer');
    onTestFinished(() => host.dispose());
    for (const name of names) host.run(`ip link add name ${name} type veth peer name p${name}`);
    const { script, trialScript, ruleCount, stamp } = rulesetOf({
      ...{ cookie: 'f123456789abcdef', boot: 0xffff_fffe, layout: 3, insideCount: 2 },
      links: names.map((name, at) => ({
        name,
        index: at + 1,
        isVeth: at === 1,
        mac: macOf(0, at),
        ports: at === 1 ? [{ name: `p${name}`, index: 9 }] : [],
      })),
      insideNetworks: ['10.0.0.0/24', '10.0.0.0/8', '172.16.0.0/12', '::/0'],
      ownAddresses: ['192.0.2.9'],
      trackedFamilies: ['ip', 'ip6'],
      outsideVips: ['192.0.2.2'],
      peers: slots.map((slot) => ({ slot, macs: names.map((_, link) => macOf(slot, link)) })),
      sharedAddresses: ['192.0.2.1', '2001:db8::1'],
      vips: ['192.0.2.2', '2001:db8::2'],
    });
    host.nft(script([0, 1, 1]));
    const saved = host.run('nft list ruleset');
    expect(saved.split(String(stamp))).toHaveLength(ruleCount + 1);
    expect(
      JSON.parse(host.run('nft -j list ruleset')).nftables.filter((it) => it.rule),
    ).toHaveLength(ruleCount);
    host.nft(trialScript([0, 1, 1]), '--check');
    expect(host.run('nft list ruleset')).toBe(saved);
    host.nft(`flush ruleset\n${saved}`);
    expect(host.run('nft list ruleset')).toBe(saved);
  },
);
