import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { CommandFailedError } from '../../src/errors.ts';
import { type Cluster, type Firewall, plan } from '../../src/index.ts';
import { gatewaySite } from '../reach/gateway-site.ts';
import { waitGreen } from '../support/verdict.ts';

/** A pair whose comparison ignores rules with the comment `hidden`. */
export function guardedSite(options = {}) {
  const site = gatewaySite(options);
  return { ...site, sections: { comparison: { ignore: ['hidden'] } } };
}

export const shell = ({ namespace }: Firewall, script: string) =>
  namespace.exec('sh', ['-ec', script]);

/** The traffic goes to a device that is down. */
function tcDrop(device: string, hook: string) {
  return {
    begin: (_, target: Firewall) =>
      shell(
        target,
        `ip link add sink type veth peer name sink2; tc qdisc add dev ${device} clsact
        tc filter add dev ${device} ${hook} protocol ip u32 match ip protocol 6 0xff action mirred egress redirect dev sink`,
      ),
    end: (_, target: Firewall) =>
      shell(target, `tc qdisc del dev ${device} clsact; ip link del sink`),
  };
}

/** No check sees these before a move. */
export const hiddenFaults = {
  'a tc filter drops what leaves for the server': tcDrop('eth0', 'egress'),
  'a tc filter drops what comes from the clients': tcDrop('eth1', 'ingress'),
  'the switch drops the packets that its MAC address forwards to the clients': {
    begin: async ({ topology }: Cluster, target: Firewall) => {
      const [{ address }] = JSON.parse(await shell(target, 'ip -j link show eth1'));
      const input = `table bridge security { chain ports { type filter hook prerouting priority 0;
        ether saddr ${address} ip saddr != 192.168.0.0/24 drop; }; }`;
      await topology.switch.exec('nft', ['-f', '-'], { input });
    },
    end: ({ topology }: Cluster) => topology.switch.exec('nft', ['delete table bridge security']),
  },
  'a rule that the comparison ignores drops the packets': {
    begin: (_, target: Firewall) =>
      shell(target, `iptables -I FORWARD -d ${plan.hostB} -m comment --comment hidden -j DROP`),
    end: (_, target: Firewall) => shell(target, 'iptables -D FORWARD 1'),
  },
};

/** @returns what the command has printed as its error */
export async function expectExit1({ raftwall }: Firewall, ...words: string[]): Promise<string> {
  const error = await raftwall.command(words).then(
    (stdout) => new Error(`it has succeeded: ${stdout}`),
    (it) => it,
  );
  if (!(error instanceof CommandFailedError)) throw error;
  expect(error.exitCode).toBe(1);
  return error.message;
}

/** When the firewall gets and loses the VIPs from now on. */
export function vipTimes(firewall: Firewall): number[] {
  const times: number[] = [];
  firewall.on('virtualAddress', () => times.push(performance.now()));
  return times;
}

/** The traffic has been on that firewall for less than 5 s in each try, and does not go there again. The lab's few hosts need two tries. */
export async function expectShortStays(times: number[], calmMs: number, tries = 2) {
  await expect.poll(() => times.length, { timeout: 45_000 }).toBe(2 * tries);
  for (let at = 0; at < times.length; at += 2) {
    const stayMs = Math.round(times[at + 1] - times[at]);
    console.log(`the traffic was back after ${stayMs} ms`);
    expect(stayMs).toBeLessThan(5_000);
  }
  await sleep(calmMs);
  expect(times).toHaveLength(2 * tries);
}

/** The switch drops the frames that a firewall sends on these interfaces, if they match. */
export async function dropAtSwitch({ topology }: Cluster, firewall: Firewall, match: string) {
  const links = JSON.parse(await shell(firewall, 'ip -j link show'));
  const macs = links.filter(({ ifname }) => /^eth[01]$/.test(ifname)).map(({ address }) => address);
  const input = `table bridge security { chain ports { type filter hook prerouting priority 0;
    ether saddr { ${macs} } ${match} drop; }; }`;
  await topology.switch.exec('nft', ['-f', '-'], { input });
}

/** The results that the timeline has for the moves. */
export async function judgedMoves({ raftwall }: Firewall) {
  const lines = (await raftwall.command(['events', '--json'])).trim().split('\n');
  return lines.map((it) => JSON.parse(it)).filter(({ kind }) => kind === 'move');
}

/** The MASTER and the standby of a green pair. */
export async function rolesOf(
  cluster: Cluster,
  waitVerdict = waitGreen,
): Promise<[Firewall, Firewall]> {
  await waitVerdict(cluster);
  const master = cluster.holder;
  return [master, cluster.firewalls.find((it) => it !== master)];
}
