import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, it } from 'vitest';
import { hasSipHelper, NO_SIP_HELPER } from '../../../netlink/test/support/sip-helper.ts';
import { type Cluster, type Firewall, plan } from '../../src/index.ts';
import { steeredInterfaces, waitOwners } from '../../src/routed/steering.ts';
import { Datagrams, deliver } from '../support/datagrams.ts';
import { registered, request, ringing } from '../support/sip.ts';
import { withCluster } from '../support/with-cluster.ts';

const SIP = 5060;
const PHONES = Array.from({ length: 10 }, (_, at) => 5_100 + at);
/** The provider calls from these ports. Only an expectation admits that. */
const CALLERS = [5_070, 5_071, 5_072] as const;
const rules = {
  extra: [
    `-t raw -A PREROUTING -i eth1 -p udp --dport ${SIP} -j CT --helper sip`,
    '-A FORWARD -i eth1 -p udp -j ACCEPT',
  ],
};

async function openPhones({ topology }: Cluster) {
  const phones = await Datagrams.open(topology.hostA, plan.hostA, PHONES);
  const provider = await Datagrams.open(topology.hostB, plan.hostB, [SIP, ...CALLERS]);
  let sequence = 0;
  /** One request and its answer, for each phone. */
  const exchange = async (method: 'REGISTER' | 'INVITE', providerPort: number) => {
    for (const port of PHONES) {
      const phone = { side: phones, port, own: plan.hostA, address: plan.virtualRight };
      const server = { side: provider, port: providerPort, own: plan.hostB, address: plan.hostB };
      const [from, to, answer] =
        method === 'REGISTER' ? [phone, server, registered] : [server, phone, ringing];
      sequence += 1;
      const text = request(
        method,
        `${from.own}:${from.port}`,
        `${to.address}:${to.port}`,
        sequence,
      );
      const isIt = (found: string) => found.includes(`CSeq: ${sequence} `);
      const got = await deliver(from, { ...to, by: to }, text, isIt);
      // A provider is far away, so its answer comes after the expectation's commit.
      await sleep(30);
      await deliver(to, { ...from, by: got }, answer(got.text), isIt);
    }
  };
  return {
    register: () => exchange('REGISTER', SIP),
    call: (port: number) => exchange('INVITE', port),
  };
}

/** Every kernel has each registration, active and with the registrar's timeout. */
async function expectRegistered({ powered }: Cluster): Promise<void> {
  const listOf = async ({ namespace }: Firewall) =>
    (await namespace.exec('conntrack', ['-L', 'expect'])).trim().split('\n');
  const wanted = PHONES.map(() => expect.stringMatching(/^1[78]\d\d .* PERMANENT /));
  for (const it of powered) await expect.poll(() => listOf(it), { timeout: 2_000 }).toEqual(wanted);
  expect(await powered[0]!.raftwall.command(['verify'])).toMatch(/^equal$/m);
}

beforeEach(({ skip }) => skip(!hasSipHelper(), NO_SIP_HELPER));

it('registered phones get calls from other ports of the provider after a move, a move back and a power loss', () =>
  withCluster({ rules }, async (cluster) => {
    const phones = await openPhones(cluster);
    const first = cluster.holder!;
    const second = cluster.firewalls.find((it) => it !== first)!;
    await phones.register();
    for (const [at, target] of [second, first].entries()) {
      await first.raftwall.command(['transfer', target.id]);
      await expectRegistered(cluster);
      await phones.call(CALLERS[at]!);
    }

    await second.namespace.exec('conntrack', ['-F', 'expect']);
    const report = await first.raftwall.command(['verify']).catch((error) => error.stdout);
    expect(report).toContain(`${second.id} kernel different (expectation): udp`);
    await first.raftwall.command(['verify', '--repair']);
    await expectRegistered(cluster);

    await phones.register();
    await sleep(500);
    await first.powerLoss();
    await cluster.waitTakeover(first);
    await phones.call(CALLERS[2]);
  }));

it('with steering, a registration reaches every kernel, whichever firewall is active', () =>
  withCluster(
    { rules, firewalls: 2, sections: { steering: steeredInterfaces } },
    async (cluster) => {
      await waitOwners(cluster, cluster.firewalls);
      const phones = await openPhones(cluster);
      for (const caller of CALLERS.slice(0, 2)) {
        await phones.register();
        await expectRegistered(cluster);
        const standby = cluster.firewalls.find((it) => it !== cluster.holder)!;
        await standby.raftwall.command(['transfer', standby.id]);
        await waitOwners(cluster, cluster.firewalls);
        await phones.call(caller);
      }
    },
  ));
