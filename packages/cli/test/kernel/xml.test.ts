import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import {
  ConntrackAttribute as A,
  ConntrackEntry,
  ConntrackExpectation,
  ConntrackStatus,
  Protocol,
} from '../../../netlink/src/index.ts';
import { l4, setAddress, setTuples } from '../../../netlink/test/support/entries.ts';
import { KernelClient } from '../../../netlink/test/support/kernel-client.ts';
import { TestNamespace } from '../../../netlink/test/support/namespace.ts';
import { viewExpectation } from '../../../replicator/src/views/expectation-view.ts';
import { viewFlow } from '../../../replicator/src/views/flow-view.ts';
import { flowLine } from '../../src/output/flow-line.ts';
import { expectationXml, flowXml } from '../../src/output/flow-xml.ts';

/** What the real tools print for a kernel, and what raftwall prints for the same one. */
const namespace = new TestNamespace('xml');
const directory = mkdtempSync(join(tmpdir(), 'raftwall-xml-'));
const configuration = join(directory, 'conntrackd.conf');
let kernel: KernelClient;
let conntrackd: ChildProcess;

type Changes = Partial<Omit<ConntrackEntry, 'labels'>>;
type Tuple = readonly [string, string, number];

function flow(protocol: number, [original, reply]: readonly [Tuple, Tuple], changes: Changes = {}) {
  const entry = new ConntrackEntry();
  setTuples(entry, original, reply);
  const attributes = A.reply | A.status | A.timeout | A.mark | (changes.attributes ?? 0);
  const status = ConntrackStatus.confirmed;
  return Object.assign(entry, { protocol, status, timeoutSeconds: 500 }, changes, { attributes });
}

/** There and back between two hosts, ports or ids as they are. */
function tuples(there: number, back: number, v6 = false): readonly [Tuple, Tuple] {
  const [client, server] = v6 ? ['fd01::2', 'fd02::2'] : ['10.1.0.2', '10.2.0.2'];
  return [
    [client, server, there],
    [server, client, back],
  ];
}

const ports = (port: number) => tuples(l4(4000, port), l4(port, 4000));
const replied = ConntrackStatus.confirmed | ConntrackStatus.seenReply;
const assured = replied | ConntrackStatus.assured;
const translated: readonly [Tuple, Tuple] = [
  ['10.1.0.2', '10.2.0.2', l4(4001, 443)],
  ['10.2.0.2', '192.0.2.9', l4(443, 55_000)],
];
const established = { attributes: A.tcp, status: assured, tcpState: 3 };
const ftp = flow(Protocol.tcp, ports(21), {
  ...established,
  attributes: A.tcp | A.helper,
  helper: 'ftp',
});

/** All protocols that have their own form, and all attributes that are shown. */
const flows: readonly ConntrackEntry[] = [
  ftp,
  flow(Protocol.tcp, translated, { ...established, mark: 0xffff_fffe }),
  flow(Protocol.tcp, tuples(l4(1, 2), l4(2, 1), true), { attributes: A.tcp, tcpState: 1 }),
  flow(Protocol.udp, ports(53), { zone: 7 }),
  flow(Protocol.udp, ports(54), { attributes: A.zoneDirection, zone: 3, zoneDirection: 1 }),
  flow(Protocol.udp, ports(55), { attributes: A.zoneDirection, replyZone: 4, zoneDirection: 2 }),
  flow(136, ports(56), { status: replied }),
  flow(Protocol.sctp, ports(57), { attributes: A.sctp, status: assured, sctpState: 4 }),
  flow(Protocol.dccp, ports(58), { attributes: A.dccp, status: assured, dccpState: 4 }),
  flow(Protocol.gre, tuples(l4(5, 6), l4(6, 5))),
  flow(Protocol.icmp, tuples(l4(77, 8 << 8), l4(77, 0))),
  flow(Protocol.icmpv6, tuples(l4(77, 128 << 8), l4(77, 129 << 8), true)),
  flow(89, tuples(0, 0)),
];

function expectation(): ConntrackExpectation {
  const it = new ConntrackExpectation();
  const { family, protocol, originalSource, originalDestination, originalL4 } = ftp;
  Object.assign(it.master, { family, protocol, originalL4 });
  it.master.originalSource.set(originalSource);
  it.master.originalDestination.set(originalDestination);
  setAddress(it.source, '10.2.0.2');
  setAddress(it.destination, '10.1.0.2');
  setAddress(it.maskSource, '255.255.255.255');
  setAddress(it.maskDestination, '255.255.255.255');
  const tuple = { protocol: Protocol.tcp, l4: l4(0, 5001), maskL4: l4(0, 0xffff) };
  return Object.assign(it, tuple, { timeoutSeconds: 500, helper: 'ftp' });
}

beforeAll(async () => {
  namespace.track();
  kernel = new KernelClient(namespace.path);
  const { errnos } = await kernel.run((batch) => {
    for (const entry of flows) batch.create(entry);
    batch.expect(expectation());
  });
  expect([...errnos]).toEqual(new Array(flows.length + 1).fill(0));
  writeFileSync(
    configuration,
    `Sync {
      Mode FTFW { DisableExternalCache Off }
      UDP {
        IPv4_address 127.0.0.1
        IPv4_Destination_Address 127.0.0.2
        Port 3780
        Interface lo
      }
      Options { ExpectationSync On }
    }
    General {
      HashSize 1024
      HashLimit 8192
      LockFile ${directory}/lock
      UNIX { Path ${directory}/control }
    }`,
  );
  const words = ['netns', 'exec', namespace.name, 'conntrackd', '-C', configuration];
  conntrackd = spawn('ip', words, { stdio: 'ignore' });
});

afterAll(async () => {
  conntrackd.kill('SIGKILL');
  await kernel.stop();
  namespace.dispose();
  rmSync(directory, { recursive: true });
});

/** Its lines about the flows between the hosts of this test, without what the kernel numbers by itself. */
function linesOf(command: string): string[] {
  return namespace
    .run(command)
    .split('\n')
    .filter((line) => /10\.1\.0\.2|fd01::2/.test(line))
    .map((line) => line.replace(/<id>\d+<\/id>/, '').trimEnd())
    .sort();
}

async function ownLines(line: (flow: ReturnType<typeof viewFlow>) => string): Promise<string[]> {
  return (await kernel.dump())
    .map((entry) => line(viewFlow(entry, null)))
    .filter((text) => /10\.1\.0\.2|fd01::2/.test(text))
    .sort();
}

it('flows as XML are those of conntrackd -i -x, for every protocol and attribute', async () => {
  const command = `conntrackd -C ${configuration} -i -x`;
  await vi.waitFor(() => expect(linesOf(command)).toHaveLength(flows.length), 10_000);
  // The library takes the states of SCTP and DCCP for TCP's.
  const theirs = linesOf(command).map((line) =>
    line.replace(/("sctp".*)FIN_WAIT/, '$1ESTABLISHED').replace(/("dccp".*)FIN_WAIT/, '$1OPEN'),
  );
  expect(await ownLines(flowXml)).toEqual(theirs);
});

/** Timeouts run down between two readings, so `own` is read between two runs of the command and its timeouts must lie between theirs. */
async function expectLinesOf(command: string, timeout: RegExp, own: () => Promise<string[]>) {
  const split = (lines: string[]) =>
    lines
      .map((line) => ({
        text: line.replace(timeout, 'T'),
        seconds: Number(timeout.exec(line)?.[0]),
      }))
      .sort((a, b) => (a.text < b.text ? -1 : 1));
  const [before, ours, after] = [
    split(linesOf(command)),
    split(await own()),
    split(linesOf(command)),
  ];
  expect(ours.map(({ text }) => text)).toEqual(before.map(({ text }) => text));
  for (const [at, { text, seconds }] of ours.entries()) {
    expect(seconds, text).toBeLessThanOrEqual(before[at]!.seconds);
    expect(seconds, text).toBeGreaterThanOrEqual(after[at]!.seconds);
  }
}

it('expectations as XML are those of conntrack -L expect', async () => {
  await expectLinesOf('conntrack -L expect -o xml', /(?<=<timeout>)\d+/, async () => {
    const found = await kernel.dumpExpectations();
    expect(found).toHaveLength(1);
    return found.map((it) => expectationXml(viewExpectation(it, null)));
  });
});

it('flows as lines are those of conntrack -L', async () => {
  await expectLinesOf('conntrack -L', /(?<=^\w+ +\d+ )\d+/, () => ownLines(flowLine));
});
