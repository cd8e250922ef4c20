import { expect, it } from 'vitest';
import { hasSipHelper, NO_SIP_HELPER } from '../../../netlink/test/support/sip-helper.ts';
import { type Cluster, conntrackView, type Firewall, plan, waitFor } from '../../src/index.ts';
import { Datagrams, deliver } from '../support/datagrams.ts';
import { LineProcess } from '../support/line-process.ts';
import { invite, mediaOf, ringing } from '../support/sip.ts';
import { withCluster } from '../support/with-cluster.ts';

const PORT = 21;
const SIP = 5060;
const TFTP = 69;
const helper = (protocol: string, port: number, name: string): string =>
  `-t raw -A PREROUTING -i eth1 -p ${protocol} --dport ${port} -j CT --helper ${name}`;
const RULES = [
  helper('tcp', PORT, 'ftp'),
  helper('udp', SIP, 'sip'),
  helper('udp', TFTP, 'tftp'),
  // From the other side only what a helper expects comes in.
  '-A FORWARD -i eth1 -p udp -j ACCEPT',
];
/** Ports of host A, and those that host B sends from. */
const [MEDIA, LATER_MEDIA, TFTP_CLIENT] = [40_000, 40_100, 31_000];
const [MEDIA_SOURCE, TFTP_DATA] = [50_000, 31_069];

interface Answer {
  readonly said: string;
  readonly received?: string;
  readonly finally?: string;
}

/** What the helpers of one firewall expect, without times. */
async function expectations(cluster: Cluster, id: string): Promise<string[]> {
  const text = await cluster.firewall(id).namespace.exec('conntrack', ['-L', 'expect']);
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.replace(/^\d+ /, '').trim())
    .sort();
}

/** The helpers of host A's flows in the kernel of one firewall. */
async function helpersIn({ namespace }: Firewall): Promise<(string | undefined)[]> {
  const flows = await conntrackView(namespace);
  const helpers = flows.map((flow) => /\bhelper=(\S+)/.exec(flow)?.[1]);
  return helpers.filter((name) => name !== undefined).sort();
}

/** Waits until every firewall expects the same, namely `count` things. */
async function expectedEverywhere(cluster: Cluster, count: number): Promise<void> {
  await waitFor(`${count} expectations in every kernel`, async () => {
    const all = await Promise.all(cluster.powered.map(({ id }) => expectations(cluster, id)));
    const [first] = all;
    if (first?.length === count && all.every((it) => it.join() === first.join())) return true;
    throw new Error(all.map((it) => it.join('; ')).join(' | '));
  });
}

/** The two hosts of a telephone call and of a TFTP transfer, all that they say over UDP. */
class Talk {
  readonly #a: Datagrams;
  readonly #b: Datagrams;

  private constructor(a: Datagrams, b: Datagrams) {
    this.#a = a;
    this.#b = b;
  }

  static async open({ hostA, hostB }: Cluster['topology']): Promise<Talk> {
    const media = [MEDIA, LATER_MEDIA].flatMap((port) => [port, port + 1]);
    return new Talk(
      await Datagrams.open(hostA, plan.hostA, [SIP, TFTP_CLIENT, ...media]),
      await Datagrams.open(hostB, plan.hostB, [SIP, TFTP, TFTP_DATA, MEDIA_SOURCE]),
    );
  }

  /** A calls B. @returns where B sends its voice to */
  async call(sequence: number, mediaPort: number): Promise<{ address: string; port: number }> {
    const [a, b] = [
      { side: this.#a, port: SIP },
      { side: this.#b, port: SIP },
    ];
    const to = { ...b, by: { address: plan.hostB, port: SIP } };
    const got = await deliver(a, to, invite(sequence, mediaPort), (text) =>
      text.includes(`CSeq: ${sequence} INVITE`),
    );
    await deliver(b, { ...a, by: got }, ringing(got.text), (text) =>
      text.startsWith('SIP/2.0 180 Ringing'),
    );
    return mediaOf(got.text);
  }

  /** B's voice and what it reports of it, which has the next port, arrive. */
  async speak(media: { address: string; port: number }, port: number): Promise<void> {
    for (const next of [0, 1]) {
      const by = { ...media, port: media.port + next };
      const from = { side: this.#b, port: MEDIA_SOURCE };
      await deliver(from, { side: this.#a, port: port + next, by }, `voice ${next}`);
    }
  }

  /** A asks for a file. @returns where B sends it to */
  requestFile(): Promise<{ address: string; port: number }> {
    const by = { address: plan.hostB, port: TFTP };
    const from = { side: this.#a, port: TFTP_CLIENT };
    return deliver(from, { side: this.#b, port: TFTP, by }, '\0\x01file\0octet\0');
  }

  /** B sends it, from a port of its own, and A acknowledges. */
  async sendFile(by: { address: string; port: number }): Promise<void> {
    const [server, client] = [
      { side: this.#b, port: TFTP_DATA },
      { side: this.#a, port: TFTP_CLIENT },
    ];
    const source = await deliver(server, { ...client, by }, '\0\x03\0\x01content');
    await deliver(client, { ...server, by: source }, '\0\x04\0\x01');
  }

  close(): void {
    this.#a.close();
    this.#b.close();
  }
}

it('what FTP, SIP and TFTP announced before the power loss of the active firewall arrives after it', async ({
  skip,
}) => {
  skip(!hasSipHelper(), NO_SIP_HELPER);
  // Nobody answers a request of TFTP itself, and what it expects goes with it.
  const sysctls = { 'net.netfilter.nf_conntrack_udp_timeout': 120 };
  await withCluster({ rules: { extra: RULES }, sysctls }, async (cluster) => {
    const { hostA, hostB } = cluster.topology;
    const server = new LineProcess(hostB, 'ftp-server', [String(PORT)]);
    await server.line();
    const client = new LineProcess(hostA, 'ftp-client', [plan.hostB, String(PORT), plan.hostA]);
    expect(await client.line()).toContain('230');
    const talk = await Talk.open(cluster.topology);

    // The helper writes the translated address into the session: from here on its sequence numbers are shifted.
    const announced = await client.ask<Answer>('port 30001');
    expect(announced.said).toBe(`200 ${plan.virtualRight}:30001`);
    await expectedEverywhere(cluster, 1);
    expect(await client.ask('get before')).toMatchObject({ received: 'content of before' });
    await expectedEverywhere(cluster, 0);

    expect((await client.ask<Answer>('port 30002')).said).toBe(`200 ${plan.virtualRight}:30002`);
    const media = await talk.call(1, MEDIA);
    expect(media).toEqual({ address: plan.virtualRight, port: MEDIA });
    const file = await talk.requestFile();
    expect(file.address).toBe(plan.virtualRight);
    // A data connection, two streams of the call, and a file.
    await expectedEverywhere(cluster, 4);
    const loser = cluster.holder!;
    cluster.timeline.note(`${loser.id} loses power`, 'fault');
    await loser.powerLoss();
    await cluster.waitTakeover(loser);
    expect(await helpersIn(cluster.holder!)).toEqual(['ftp', 'sip', 'tftp']);
    const transfer = { received: 'content of after', finally: '226 done' };
    expect(await client.ask('get after')).toMatchObject(transfer);
    await talk.speak(media, MEDIA);
    await talk.sendFile(file);
    await expectedEverywhere(cluster, 0);

    // The sessions go on under the helpers of the new active firewall.
    await cluster.waitActive();
    expect((await client.ask<Answer>('port 30003')).said).toBe(`200 ${plan.virtualRight}:30003`);
    const later = await talk.call(2, LATER_MEDIA);
    expect(later).toEqual({ address: plan.virtualRight, port: LATER_MEDIA });
    await expectedEverywhere(cluster, 3);
    expect(await client.ask('get more')).toMatchObject({ received: 'content of more' });
    await talk.speak(later, LATER_MEDIA);
    talk.close();
    client.close();
    server.close();
  });
});
