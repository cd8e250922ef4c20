import { setTimeout as sleep } from 'node:timers/promises';
import { Dumper, SmallTable } from '@raftwall/netlink';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { KernelClient } from '../support/kernel-client.ts';
import { TestNamespace } from '../support/namespace.ts';

let namespace: TestNamespace;
let kernel: KernelClient;
let dumper: Dumper;
let table: SmallTable;

beforeEach(() => {
  namespace = new TestNamespace('small');
  namespace.run('sysctl -w net.netfilter.nf_conntrack_events=1');
  kernel = new KernelClient(namespace.path);
  dumper = new Dumper({ namespace: namespace.path }, { metrics: null });
  table = new SmallTable({ namespace: namespace.path });
  table.listen();
});

afterEach(async () => {
  table.close();
  await dumper.stop();
  await kernel.stop();
  namespace.dispose();
});

const insert = (flow, seconds = 600) => namespace.run(`conntrack -I ${flow} -t ${seconds}`);
const udp = (from, to) => `-p udp -s 10.0.0.${from} -d 10.0.0.${to} --sport ${from} --dport ${to}`;
const inOrder = (entries) =>
  entries.map((it) => ({ ...it, timeoutSeconds: 0 })).sort((a, b) => a.id - b.id);
const idsOf = (entries) => inOrder(entries).map((it) => it.id);

/** @returns null if that needed a dump */
async function read() {
  const entries = [];
  const dump = vi.fn((...args) => dumper.dump(...args));
  await table.read({ dump }, (page) => {
    while (page.next()) entries.push(structuredClone({ ...page.entry }));
  });
  return dump.mock.calls.length > 0 ? null : entries;
}

it('finds the entries of a dump, of each family, protocol and zone', async () => {
  expect(await read()).toEqual([]);
  insert(udp(1, 2));
  insert(`${udp(1, 2)} --zone 7`);
  insert(`${udp(3, 4)} --orig-zone 8`);
  insert(`${udp(5, 6)} --reply-zone 9`);
  insert('-p tcp -s fd00::1 -d fd00::2 --sport 40000 --dport 22 --state ESTABLISHED --mark 5');
  insert('-p icmp -s 10.0.0.1 -d 10.0.0.2 --icmp-type 8 --icmp-code 0 --icmp-id 77');
  const dumped = await kernel.dump();
  expect(dumped).toHaveLength(6);
  const shown = ({ id, attributes, status, zone, mark }) => [id, attributes, status, zone, mark];
  expect(inOrder(await read()).map(shown)).toEqual(inOrder(dumped).map(shown));
});

it('follows entries that expire, are deleted, or come again in the other direction', async () => {
  insert(udp(1, 2), 1);
  insert(udp(3, 4));
  insert(udp(5, 6));
  expect(await read()).toHaveLength(3);
  namespace.run(`conntrack -D ${udp(3, 4)}`);
  insert(udp(4, 3));
  await sleep(1_100);
  const entries = await read();
  expect(entries).toHaveLength(2);
  expect(idsOf(entries)).toEqual(idsOf(await kernel.dump()));
});

it('needs a dump for an entry without an event, also if an old key finds another entry twice', async () => {
  insert(udp(3, 4));
  expect(await read()).toHaveLength(1);
  namespace.run(`conntrack -D ${udp(3, 4)}`);
  insert(udp(4, 3));
  namespace.run('sysctl -w net.netfilter.nf_conntrack_events=0');
  insert(udp(1, 2));
  expect(await read()).toBeNull();
  expect(await read()).toHaveLength(2);
});

it('takes no events while the table is large, and works again when it is small', async () => {
  const subscribers = () => namespace.run('cat /proc/net/netlink').match(/ 12 +\d+ +00000001 /g);
  insert(udp(1, 2));
  const [entry] = await read();
  expect(subscribers()).toHaveLength(1);
  for (let flow = 0; flow < 4_000; )
    await kernel.run((batch) => {
      for (const last = flow + 100; flow < last; flow += 1)
        batch.create({ ...entry, zone: flow + 1 });
    });
  expect(await read()).toBeNull();
  expect(subscribers()).toBeNull();
  namespace.run('conntrack -F');
  expect(await read()).toEqual([]);
  insert(udp(1, 2));
  expect(await read()).toHaveLength(1);
});
