import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { FlowAttribute, FlowRecord } from '@raftwall/flow-table';
import { Dumper } from '@raftwall/netlink';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { NetlinkKernel } from '../../src/testing/netlink-kernel.ts';

const inject = { timeoutSeconds: 700, withStatus: true };
const ip = (...args: string[]): string => execFileSync('ip', args, { encoding: 'utf8' });

function flow(sport: number): FlowRecord {
  const record = new FlowRecord();
  record.protocol = 6;
  record.originalSource.set([192, 168, 0, 3]);
  record.originalDestination.set([192, 168, 1, 3]);
  record.originalL4 = ((sport << 16) | 22) >>> 0;
  record.replySource.set([192, 168, 1, 3]);
  record.replyDestination.set([192, 168, 1, 100]);
  record.replyL4 = ((22 << 16) | sport) >>> 0;
  record.status = 0xe;
  record.tcpState = 3;
  record.mark = 5;
  record.attributes =
    FlowAttribute.reply | FlowAttribute.status | FlowAttribute.tcp | FlowAttribute.mark;
  return record;
}

async function fill(kernel: NetlinkKernel, flows: number): Promise<void> {
  const batch = kernel.newBatch();
  const record = flow(1);
  for (let number = 1; number <= flows; number += 1) {
    const server = [10, number >> 16, number >> 8, number];
    record.originalDestination.set(server);
    record.replySource.set(server);
    batch.create(record, inject);
    if (batch.count < 100 && number < flows) continue;
    await kernel.execute(batch);
    batch.reset();
  }
  expect(kernel.count()).toBe(flows);
}

describe('NetlinkKernel', () => {
  let namespace: string;
  let kernel: NetlinkKernel;
  const events: number[] = [];

  beforeEach(async () => {
    namespace = `rwd${randomBytes(3).toString('hex')}`;
    ip('netns', 'add', namespace);
    ip('-n', namespace, 'link', 'set', 'lo', 'up');
    await open({});
  });

  async function open(options) {
    kernel = new NetlinkKernel(
      {
        ...options,
        namespace: `/run/netns/${namespace}`,
        tcpWindowTracking: 'liberal',
        eventBufferBytes: 1_000_000,
        protocols: [6, 17],
        ignorePrefixes: [],
        zones: [],
      },
      {
        onFailure: (error) => {
          throw error;
        },
        logger: { warn: () => undefined },
      },
    );
    events.length = 0;
    await kernel.listen({
      onEvents: (cursor) => {
        while (cursor.next()) events.push(cursor.kind);
      },
      onExpectation: () => undefined,
      onMalformed: () => undefined,
      onOverrun: () => undefined,
    });
  }

  afterEach(async () => {
    await kernel.close();
    ip('netns', 'delete', namespace);
  });

  it('K10 windows are not checked in this namespace, since a firewall may see one direction alone', () => {
    const setting = ['sysctl', '-n', 'net.netfilter.nf_conntrack_tcp_be_liberal'];
    expect(ip('netns', 'exec', namespace, ...setting).trim()).toBe('1');
  });

  it('gives every dump its turn, of flows and of expectations', async () => {
    const batch = kernel.newBatch();
    batch.create(flow(1), inject);
    expect([...(await kernel.execute(batch))]).toEqual([0]);
    let flows = 0;
    const count = (page: { next(): boolean }): void => {
      while (page.next()) flows += 1;
    };
    await Promise.all([
      kernel.dump(count),
      kernel.dumpExpectations(() => undefined),
      kernel.dump(count),
    ]);
    expect(flows).toBe(2);
  });

  it('has the kernel search its buckets only once for a small table', async () => {
    const walks = vi.spyOn(Dumper.prototype, 'dump');
    onTestFinished(() => walks.mockRestore());
    const count = async () => {
      let flows = 0;
      await kernel.dump((page) => {
        while (page.next()) flows += 1;
      });
      return flows;
    };
    await fill(kernel, 2_000);
    expect(await count()).toBe(2_000);
    ip('netns', 'exec', namespace, 'conntrack', '-F');
    await fill(kernel, 100);
    walks.mockClear();
    expect(await count()).toBe(100);
    const batch = kernel.newBatch();
    batch.create(flow(2), inject);
    await kernel.execute(batch);
    expect(await count()).toBe(101);
    expect(walks).toHaveBeenCalledTimes(1);
  });

  it.each([
    { isReadOnly: false, isPadded: true },
    { isReadOnly: true, isPadded: false },
  ])('pads a nearly empty table for its dump, unseen by readers: %o', async (given) => {
    ip('netns', 'exec', namespace, 'sysctl', '-w', 'net.netfilter.nf_conntrack_events=0');
    await fill(kernel, 3);
    await kernel.close();
    await open({ isReadOnly: given.isReadOnly });
    const walks = vi.spyOn(Dumper.prototype, 'dump');
    onTestFinished(() => walks.mockRestore());
    for (let dumps = 0; dumps < 2; dumps += 1) {
      const ports = [];
      await kernel.scan((entry) => ports.push(entry.originalL4 & 0xffff));
      expect(ports).toEqual([22, 22, 22]);
      expect(kernel.count()).toBe(3);
    }
    expect(walks).toHaveBeenCalledTimes(1);
    const { entries } = await walks.mock.results[0].value;
    const buckets = Number(readFileSync('/proc/sys/net/netfilter/nf_conntrack_buckets', 'utf8'));
    expect(entries).toBe(given.isPadded ? Math.min(1_000, Math.floor(buckets / 1_000)) : 3);
    await kernel.caughtUp();
    expect(events).toEqual([]);
  });

  it('V3 liveness: a look at the hooks does not hold the loop while another program flushes the table', {
    tags: ['long'],
  }, async () => {
    const inside = ['netns', 'exec', namespace];
    ip(...inside, 'iptables', '-A', 'FORWARD', '-m', 'conntrack', '--ctstate', 'ESTABLISHED');
    const flows = Math.min(200_000, kernel.countMax() - 100);
    await fill(kernel, flows);
    const flushed = once(spawn('ip', [...inside, 'conntrack', '-F']), 'exit');
    await expect.poll(() => kernel.count(), { interval: 1 }).toBeLessThan(flows);
    const hooks = kernel.hooks();
    await new Promise(setImmediate);
    const left = kernel.count();
    const [{ ipv4 }] = await Promise.all([hooks, flushed]);
    // The probes have entries of their own.
    expect(left).toBeGreaterThan(2);
    expect(ipv4.tracks).toBe(true);
  });

  it('has room for everybody who asks at once', async () => {
    const ports = Array.from({ length: 30 }, (_, index) => index + 1);
    const made = ports.map((port) => {
      const batch = kernel.newBatch();
      batch.create(flow(port), inject);
      return kernel.execute(batch);
    });
    expect((await Promise.all(made)).map((errnos) => [...errnos])).toEqual(ports.map(() => [0]));
    const found: number[] = [];
    const looked = ports.map((port) =>
      kernel.lookup([flow(port)], 'original', (_, entry) => found.push(entry.originalL4 >>> 16)),
    );
    await Promise.all(looked);
    expect(found).toEqual(ports);
  });

  it('injects translated flows, changes and deletes them, and reports errno by position', async () => {
    const batch = kernel.newBatch();
    batch.create(flow(1), inject);
    batch.create(flow(2), inject);
    batch.create(flow(1), inject);
    expect([...(await kernel.execute(batch))]).toEqual([0, 0, 17]);
    const table = ip('netns', 'exec', namespace, 'conntrack', '-L');
    expect(table).toMatch(/ESTABLISHED src=192.168.0.3 .* dst=192.168.1.100 .*ASSURED.* mark=5/);
    const changes = kernel.newBatch();
    const changed = flow(1);
    changed.mark = 9;
    changes.update(changed, inject);
    changes.delete(flow(2));
    changes.delete(flow(3));
    expect([...(await kernel.execute(changes))]).toEqual([0, 0, 2]);
    expect(ip('netns', 'exec', namespace, 'conntrack', '-L')).toContain('mark=9');
    expect(kernel.count()).toBe(1);
  });

  it('dumps and looks up by either tuple, whole', async () => {
    const batch = kernel.newBatch();
    for (let sport = 1; sport <= 90; sport += 1) batch.create(flow(sport), inject);
    await kernel.execute(batch);
    const seen = new Set<number>();
    await kernel.dump((page) => {
      while (page.next()) {
        seen.add(page.entry.originalL4 >>> 16);
        expect(page.entry.replyDestination.subarray(0, 4)).toEqual(
          flow(1).replyDestination.subarray(0, 4),
        );
      }
    });
    expect(seen.size).toBe(90);
    for (const by of ['original', 'reply'] as const) {
      const found: number[] = [];
      await kernel.lookup([flow(1), flow(500), flow(3)], by, (position, entry) => {
        expect(entry.mark).toBe(5);
        found.push(position);
      });
      expect(found).toEqual([0, 2]);
    }
  });

  it('does not find a flow whose tuple this kernel refuses, and finds the others', async () => {
    const batch = kernel.newBatch();
    batch.create(flow(1), inject);
    await kernel.execute(batch);
    // ICMP: destination unreachable, which belongs to another flow.
    const refused = flow(2);
    refused.protocol = 1;
    refused.originalL4 = 3 << 8;
    const found: number[] = [];
    await kernel.lookup([refused, flow(1)], 'original', (position) => found.push(position));
    expect(found).toEqual([1]);
  });

  it('hears of what others do and not of what it does itself', async () => {
    const batch = kernel.newBatch();
    batch.create(flow(1), inject);
    await kernel.execute(batch);
    ip('netns', 'exec', namespace, 'conntrack', '-D', '-p', 'tcp');
    await expect.poll(() => events).toEqual([3]);
  });

  it('K13 a related flow becomes ASSURED later: the kernel wants EXPECTED in every status', async () => {
    const related = (status: number): FlowRecord => {
      const [record, master] = [flow(20), flow(1)];
      record.status = status;
      record.masterSource.set(master.originalSource);
      record.masterDestination.set(master.originalDestination);
      record.masterProtocol = master.protocol;
      record.masterL4 = master.originalL4;
      record.attributes |= FlowAttribute.master;
      return record;
    };
    const [expected, seenReply, assured, confirmed] = [1, 2, 4, 8];
    const batch = kernel.newBatch();
    batch.create(flow(1), inject);
    batch.create(related(expected | seenReply | confirmed), inject);
    expect([...(await kernel.execute(batch))]).toEqual([0, 0]);
    const changes = kernel.newBatch();
    changes.update(related(expected | seenReply | assured | confirmed), inject);
    expect([...(await kernel.execute(changes))]).toEqual([0]);
    const found: number[] = [];
    await kernel.lookup([related(0)], 'original', (_, entry) => found.push(entry.status & assured));
    expect(found).toEqual([assured]);
  });

  it('K11 finds and deletes a flow by either of its tuples, as the applier expects of it', async () => {
    const ike = (source: number, destination: number): FlowRecord => {
      const record = flow(1);
      record.protocol = 17;
      record.attributes &= ~FlowAttribute.tcp;
      record.originalSource.set([10, 0, 0, source]);
      record.originalDestination.set([10, 0, 0, destination]);
      record.replySource.set([10, 0, 0, destination]);
      record.replyDestination.set([10, 0, 0, source]);
      record.originalL4 = ((500 << 16) | 500) >>> 0;
      record.replyL4 = record.originalL4;
      return record;
    };
    const batch = kernel.newBatch();
    batch.create(ike(1, 2), inject);
    expect([...(await kernel.execute(batch))]).toEqual([0]);
    const found: number[] = [];
    await kernel.lookup([ike(2, 1)], 'original', (position) => found.push(position));
    expect(found).toEqual([0]);
    const ends = kernel.newBatch();
    ends.delete(ike(2, 1));
    expect([...(await kernel.execute(ends))]).toEqual([0]);
    expect(kernel.count()).toBe(0);
  });
});
