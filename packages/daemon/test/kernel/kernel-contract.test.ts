import { setTimeout as delay, setImmediate } from 'node:timers/promises';
import { FlowAttribute, type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { CommandSocket } from '@raftwall/netlink';
import { ConntrackStatus, ConntrackTcpFlag, Protocol, TcpState } from '@raftwall/netlink/constants';
import { Random } from 'raft-ts/testing';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { TestRouter } from '../../../netlink/test/support/namespace.ts';
import { Connection } from '../../../replicator/sim/connection.ts';
import { ConntrackModel } from '../../../replicator/sim/conntrack-model.ts';
import { SimKernel } from '../../../replicator/sim/sim-kernel.ts';
import {
  type Clock,
  Errno,
  type Kernel,
  type KernelBatch,
  KernelEventKind,
  type LookupBy,
} from '../../../replicator/src/base/ports.ts';
import { copyOfFlow } from '../../../replicator/src/replication/flows/packed-flows.ts';
import { isSuspectDestroy } from '../../../replicator/src/replication/kernel/entry-timeouts.ts';
import type { InjectBatch } from '../../src/data-thread/inject-batch.ts';
import { NetlinkKernel } from '../../src/testing/netlink-kernel.ts';

const { seenReply, assured, confirmed, sourceNat } = ConntrackStatus;
const { windowScale, sackPermitted, closeInit, beLiberal, maxAckSet } = ConntrackTcpFlag;
const { synSent, synReceived, established, timeWait } = TcpState;
const { none, enoent, ebusy, eexist } = Errno;
const liberalFlags = beLiberal | sackPermitted | windowScale;
const inject = { timeoutSeconds: 700, withStatus: true };

/** A kernel, and the things that happen to it besides the daemon's requests. */
interface Subject {
  readonly kernel: Kernel;
  /** For a kernel whose `execute` blocks, so that the test can watch a batch run. */
  executeInBackground?(batch: KernelBatch): Promise<Int32Array>;
  /** Deletes all entries, as another program. */
  flush(): void;
  /** Opens a TCP connection from this client port through SNAT, and sends data both ways. */
  connect(port: number): Promise<void>;
  /** Removes the address to which connections are masqueraded. */
  removeAddress(): void;
  dispose(): void;
}

const realTime: Clock = {
  nowMs: () => performance.now(),
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};

async function model(): Promise<Subject> {
  const conntrack = new ConntrackModel(realTime);
  return {
    kernel: new SimKernel({
      conntrack,
      clock: realTime,
      random: new Random(1),
      dumpMs: () => 3,
      onCreated: () => undefined,
      onDeleted: () => undefined,
    }),
    flush() {
      for (const entry of conntrack.entries) conntrack.destroy(entry, 4_711);
    },
    async connect(port) {
      const connection = new Connection(port, { group: 0, isTcp: true, client: 2, port }, 0);
      connection.open(conntrack);
      expect(connection.use(conntrack)).toBe(true);
    },
    // The rule of the simulator's `Machine`, which cannot run without a whole site.
    removeAddress() {
      for (const entry of conntrack.entries) if (entry.isOwn) conntrack.destroy(entry);
    },
    dispose: () => undefined,
  };
}

async function linux(): Promise<Subject> {
  const network = new TestRouter();
  const { client, router, server } = network;
  try {
    router.nft(`table ip nat {
      chain postrouting {
        type nat hook postrouting priority srcnat;
        oifname "out" meta l4proto tcp masquerade
      }
    }`);
    // As in the model. Otherwise late packets of an earlier test's connection would create entries.
    router.run('sysctl -qw net.netfilter.nf_conntrack_tcp_loose=0');
    await server.serve('tcp-serve', '10.2.0.2', '22');
    return {
      kernel: new NetlinkKernel(
        {
          namespace: router.path,
          tcpWindowTracking: 'liberal',
          eventBufferBytes: 1_000_000,
          protocols: [Protocol.tcp, Protocol.udp],
          ignorePrefixes: [],
          zones: [],
        },
        {
          onFailure: (error) => {
            throw error;
          },
          logger: { warn: () => undefined },
        },
      ),
      executeInBackground(batch) {
        const socket = new CommandSocket({ namespace: router.path });
        return socket
          .executeInBackground((batch as InjectBatch).commands)
          .finally(() => socket.close());
      },
      flush: () => router.run('conntrack -F'),
      async connect(port) {
        router.run('ip addr replace 10.2.0.1/24 dev out');
        await client.hold(String(port), '10.2.0.2', '22');
      },
      removeAddress: () => router.run('ip addr del 10.2.0.1/24 dev out'),
      dispose: () => network.dispose(),
    };
  } catch (error) {
    network.dispose();
    throw error;
  }
}

/** An established TCP flow through SNAT, from this client port. */
function flow(port: number, changes: Partial<FlowFields> = {}): FlowRecord {
  const record = new FlowRecord();
  record.protocol = Protocol.tcp;
  record.originalSource.set([192, 168, 0, 3]);
  record.originalDestination.set([192, 168, 1, 3]);
  record.originalL4 = (port << 16) | 22;
  record.replySource.set([192, 168, 1, 3]);
  record.replyDestination.set([192, 168, 1, 100]);
  record.replyL4 = (22 << 16) | port;
  record.status = seenReply | assured | confirmed | sourceNat;
  record.tcpState = established;
  record.mark = 5;
  record.attributes =
    FlowAttribute.reply | FlowAttribute.status | FlowAttribute.tcp | FlowAttribute.mark;
  return Object.assign(record, changes);
}

const stateless = FlowAttribute.reply | FlowAttribute.status | FlowAttribute.mark;
const clientPort = ({ originalL4 }: FlowFields): number => originalL4 >>> 16;
const natPort = ({ replyL4 }: FlowFields): number => replyL4 & 0xffff;
const flagsOf = (entry: FlowFields): number[] => [entry.tcpFlagsOriginal, entry.tcpFlagsReply];
const bothWays = (flags: number) => ({ tcpFlagsOriginal: flags, tcpFlagsReply: flags });
/** The model has no other status bits. */
const statusOf = ({ status }: FlowFields): number =>
  status & (seenReply | assured | confirmed | sourceNat);

function expectTimeLeft({ timeoutSeconds }: FlowFields, seconds: number): void {
  expect(timeoutSeconds).toBeLessThanOrEqual(seconds);
  expect(timeoutSeconds).toBeGreaterThan(seconds - 30);
}

interface ReceivedEvent {
  readonly kind: number;
  readonly portId: number;
  readonly entry: FlowRecord;
}

describe.each([
  ['the model', model],
  ['Linux', linux],
])('the kernel contract: %s', (_name, start) => {
  let subject: Subject;
  let kernel: Kernel;
  const received: ReceivedEvent[] = [];

  /** @returns the errno of each request */
  async function send(fill: (batch: KernelBatch) => void): Promise<number[]> {
    const batch = kernel.newBatch();
    fill(batch);
    return [...(await kernel.execute(batch))].slice(0, batch.count);
  }

  async function create(record: FlowRecord, timeoutSeconds = 700): Promise<void> {
    expect(await send((batch) => batch.create(record, { ...inject, timeoutSeconds }))).toEqual([
      none,
    ]);
  }

  /** @returns the entry for each flow, or null */
  async function lookup(flows: FlowFields[], by: LookupBy): Promise<(FlowRecord | null)[]> {
    const entries = flows.map((): FlowRecord | null => null);
    await kernel.lookup(flows, by, (position, entry) => {
      entries[position] = copyOfFlow(entry);
    });
    return entries;
  }

  async function read(record: FlowFields): Promise<FlowRecord> {
    const [entry] = await lookup([record], 'original');
    expect(entry).not.toBeNull();
    return entry!;
  }

  async function dump(): Promise<FlowRecord[]> {
    const entries: FlowRecord[] = [];
    await kernel.dump((page) => {
      while (page.next()) entries.push(copyOfFlow(page.entry));
    });
    return entries.sort((one, other) => clientPort(one) - clientPort(other));
  }

  /** The events since the last call. */
  async function events(): Promise<ReceivedEvent[]> {
    await kernel.caughtUp();
    return received.splice(0);
  }

  async function connect(port: number): Promise<FlowRecord> {
    await subject.connect(port);
    const entries = (await dump()).filter((entry) => clientPort(entry) === port);
    expect(entries).toHaveLength(1);
    return entries[0]!;
  }

  beforeAll(async () => {
    subject = await start();
    kernel = subject.kernel;
    await kernel.listen({
      onEvents: (cursor) => {
        while (cursor.next()) {
          const { kind, portId, entry } = cursor;
          received.push({ kind, portId, entry: copyOfFlow(entry) });
        }
      },
      onExpectation: () => expect.unreachable('an expectation'),
      onMalformed: () => expect.unreachable('a malformed message'),
      onOverrun: () => expect.unreachable('an overrun'),
    });
  });

  beforeEach(async () => {
    subject.flush();
    await events();
  });

  afterAll(async () => {
    try {
      await kernel?.close();
    } finally {
      subject?.dispose();
    }
  });

  describe('requests', () => {
    it('creates an entry with its NAT, status, state, mark and timeout', async () => {
      const wanted = flow(1, { replyL4: (22 << 16) | 9 });
      await create(wanted);
      const entry = await read(wanted);
      const { replySource, replyDestination, replyL4, status } = wanted;
      expect(entry).toMatchObject({ replySource, replyDestination, replyL4, mark: 5 });
      expect([statusOf(entry), entry.tcpState]).toEqual([status, established]);
      expectTimeLeft(entry, 700);
    });

    it('creates a replied TCP flow of unknown state as ESTABLISHED', async () => {
      await create(flow(1, { attributes: stateless, tcpState: 0 }));
      const entry = await read(flow(1));
      expect(entry.attributes & FlowAttribute.tcp).toBe(FlowAttribute.tcp);
      expect([entry.tcpState, ...flagsOf(entry)]).toEqual([
        established,
        liberalFlags,
        liberalFlags,
      ]);
    });

    it('answers EEXIST if either tuple is in use', async () => {
      await create(flow(1));
      const errnos = await send((batch) => {
        batch.create(flow(1, { replyL4: flow(2).replyL4 }), inject);
        batch.create(flow(2, { replyL4: flow(1).replyL4 }), inject);
        batch.create(flow(3), inject);
      });
      expect(errnos).toEqual([eexist, eexist, none]);
      expect((await dump()).map(natPort)).toEqual([1, 3]);
    });

    it('answers ENOENT for a missing entry, and does not create it', async () => {
      const errnos = await send((batch) => {
        batch.update(flow(1), inject);
        batch.touch(flow(1), 700);
        batch.excuseWindows(flow(1));
        batch.mark(flow(1));
        batch.delete(flow(1));
      });
      expect(errnos).toEqual([enoent, enoent, enoent, enoent, enoent]);
      expect(await dump()).toEqual([]);
    });

    it('deletes by the original tuple alone, and frees both tuples', async () => {
      await create(flow(1));
      expect(await send((batch) => batch.delete(flow(1, { replyL4: 7 })))).toEqual([none]);
      expect(await lookup([flow(1)], 'reply')).toEqual([null]);
      await create(flow(1));
    });

    it('looks up by the original tuple or by the reply tuple', async () => {
      await create(flow(1));
      const flows = [flow(1, { replyL4: flow(2).replyL4 }), flow(2, { replyL4: flow(1).replyL4 })];
      const found = { originalL4: flow(1).originalL4, replyL4: flow(1).replyL4 };
      expect(await lookup(flows, 'original')).toMatchObject([found, null]);
      expect(await lookup(flows, 'reply')).toMatchObject([null, found]);
    });

    it('finds an entry by either of its tuples, whichever direction is asked for', async () => {
      const record = flow(1);
      await create(record);
      const reversed = flow(1, {
        originalSource: record.replySource,
        originalDestination: record.replyDestination,
        originalL4: record.replyL4,
        replySource: record.originalSource,
        replyDestination: record.originalDestination,
        replyL4: record.originalL4,
      });
      const found = { originalL4: record.originalL4, replyL4: record.replyL4 };
      expect(await lookup([reversed], 'original')).toMatchObject([found]);
      expect(await lookup([reversed], 'reply')).toMatchObject([found]);
    });

    it.each([
      ['SEEN_REPLY', seenReply],
      ['ASSURED', assured],
    ])('answers EBUSY to an update that clears %s, but sets its timeout', async (_bit, bit) => {
      await create(flow(1), 100);
      const change = flow(1, { status: flow(1).status & ~bit, tcpState: timeWait, mark: 6 });
      expect(await send((batch) => batch.update(change, inject))).toEqual([ebusy]);
      const refused = await read(change);
      expect(refused).toMatchObject({ tcpState: established, mark: 5 });
      expectTimeLeft(refused, 700);

      const withoutStatus = { ...inject, withStatus: false };
      expect(await send((batch) => batch.update(change, withoutStatus))).toEqual([none]);
      const updated = await read(change);
      expect(updated).toMatchObject({ tcpState: timeWait, mark: 6 });
      expect(statusOf(updated)).toBe(flow(1).status);
    });

    it('adds status bits in an update, and does not change NAT', async () => {
      await create(flow(1, { status: confirmed | sourceNat }));
      const change = flow(1, { replyL4: flow(2).replyL4, status: seenReply | assured });
      change.replyDestination.set([192, 168, 1, 101]);
      expect(await send((batch) => batch.update(change, inject))).toEqual([none]);
      const entry = await read(change);
      const { replyDestination, replyL4, status } = flow(1);
      expect(entry).toMatchObject({ replyDestination, replyL4 });
      expect(statusOf(entry)).toBe(status);
    });

    it.each([100, 5_000])('sets only the timeout in a touch, to %i s', async (seconds) => {
      await create(flow(1));
      const before = await read(flow(1));
      const change = flow(1, { status: 0, tcpState: timeWait, mark: 6 });
      expect(await send((batch) => batch.touch(change, seconds))).toEqual([none]);
      const after = await read(change);
      expectTimeLeft(after, seconds);
      expect({ ...after, timeoutSeconds: 0 }).toEqual({ ...before, timeoutSeconds: 0 });
    });

    it('sets only the mark in a mark request', async () => {
      await create(flow(1));
      const change = flow(1, { status: 0, tcpState: timeWait, mark: 6 });
      expect(await send((batch) => batch.mark(change))).toEqual([none]);
      const entry = await read(change);
      expect(entry).toMatchObject({ tcpState: established, mark: 6 });
      expectTimeLeft(entry, 700);
    });

    it('sets be_liberal in a create, and drops the flags of window tracking', async () => {
      await create(flow(1, { tcpFlagsOriginal: 0x3f, tcpFlagsReply: 0 }));
      expect(flagsOf(await read(flow(1)))).toEqual([liberalFlags | closeInit, liberalFlags]);
    });

    it('adds TCP flags in an update, and clears none', async () => {
      await create(flow(1, { tcpFlagsOriginal: closeInit }));
      const change = flow(1, { tcpFlagsReply: 0x3f });
      expect(await send((batch) => batch.update(change, inject))).toEqual([none]);
      expect(await read(change)).toMatchObject(bothWays(liberalFlags | closeInit));
    });

    it('runs a batch request by request, and not atomically', async () => {
      const flows = Array.from({ length: 120 }, (_, at) => flow(at + 1));
      await expect.poll(() => kernel.count()).toBe(0);
      let most = 0;
      for (let round = 0; round < 5_000 && most === 0; round += 1) {
        const batch = kernel.newBatch();
        for (const it of flows) batch.create(it, inject);
        for (const it of flows) batch.delete(it);
        const sent = subject.executeInBackground?.(batch) ?? kernel.execute(batch);
        while (!(await Promise.race([sent, setImmediate()]))) most = Math.max(most, kernel.count());
        // The background socket counts as another program, and many rounds would overrun the event socket.
        await events();
      }
      expect(most).toBeGreaterThan(0);
      expect(await dump()).toEqual([]);
    });

    it('dumps and counts every entry once', async () => {
      const ports = Array.from({ length: 50 }, (_, index) => index + 1);
      const errnos = await send((batch) => {
        for (const port of ports) batch.create(flow(port), inject);
      });
      expect(errnos).toEqual(ports.map(() => none));
      expect((await dump()).map(clientPort)).toEqual(ports);
      await expect.poll(() => kernel.count()).toBe(ports.length);
    });
  });

  describe('events', () => {
    it("reports none of the daemon's own requests", async () => {
      const errnos = await send((batch) => {
        batch.create(flow(1), inject);
        batch.update(flow(1, { tcpState: timeWait }), inject);
        batch.touch(flow(1), 100);
        batch.excuseWindows(flow(1));
        batch.mark(flow(1, { mark: 6 }));
        batch.delete(flow(1));
      });
      expect(errnos).toEqual([none, none, none, none, none, none]);
      expect(await events()).toEqual([]);
    });

    it("reports another program's delete with a port id, before caughtUp resolves", async () => {
      await create(flow(1));
      subject.flush();
      await kernel.caughtUp();
      const { originalL4, replyL4 } = flow(1);
      expect(received).toMatchObject([
        { kind: KernelEventKind.destroy, entry: { originalL4, replyL4, mark: 5 } },
      ]);
      const { entry, portId } = received[0]!;
      expect(portId).not.toBe(0);
      expectTimeLeft(entry, 700);
      expect(isSuspectDestroy(entry, portId)).toBe(false);
    });

    it('reports an expired entry without time left, when a look-up or a dump meets it', async () => {
      await create(flow(1), 1);
      await create(flow(2), 1);
      await delay(1_100);
      expect(await lookup([flow(1)], 'original')).toEqual([null]);
      expect(await dump()).toEqual([]);
      const destroys = await events();
      expect(destroys.map(({ entry }) => clientPort(entry)).sort()).toEqual([1, 2]);
      for (const { kind, portId, entry } of destroys) {
        expect([kind, portId]).toEqual([KernelEventKind.destroy, 0]);
        expect(entry.attributes & FlowAttribute.timeout).toBe(0);
        expect(isSuspectDestroy(entry, portId)).toBe(false);
      }
    });
  });

  describe('packets through SNAT', () => {
    it('reports a handshake as NEW and two UPDATEs', async () => {
      await connect(20_000);
      const steps = (await events()).map(({ kind, portId, entry }) => [
        kind,
        portId,
        entry.tcpState,
        statusOf(entry),
      ]);
      const unreplied = confirmed | sourceNat;
      expect(steps).toEqual([
        [KernelEventKind.new, 0, synSent, unreplied],
        [KernelEventKind.update, 0, synReceived, unreplied | seenReply],
        [KernelEventKind.update, 0, established, unreplied | seenReply | assured],
      ]);
    });

    it('keeps the source port unless an entry has the reply tuple', async () => {
      const first = await connect(20_010);
      expect(natPort(first)).toBe(20_010);
      await create(
        Object.assign(first, { originalL4: (1 << 16) | 22, replyL4: (22 << 16) | 20_011 }),
      );
      expect(natPort(await connect(20_011))).not.toBe(20_011);
    });

    it.each([
      ['an update', 20_020, (batch: KernelBatch, it: FlowFields) => batch.update(it, inject)],
      ['excuseWindows', 20_021, (batch: KernelBatch, it: FlowFields) => batch.excuseWindows(it)],
    ])('sets be_liberal in %s, and keeps the tracked window', async (_request, port, request) => {
      const before = await connect(port);
      expect(flagsOf(before).map((flags) => flags & beLiberal)).toEqual([0, 0]);
      expect(before.tcpFlagsOriginal & maxAckSet).toBe(maxAckSet);
      const change = Object.assign(copyOfFlow(before), bothWays(0));
      expect(await send((batch) => request(batch, change))).toEqual([none]);
      const after = await read(before);
      expect(flagsOf(after).map((flags) => flags & beLiberal)).toEqual([beLiberal, beLiberal]);
      expect([after.tcpState, after.tcpFlagsOriginal & maxAckSet]).toEqual([
        established,
        maxAckSet,
      ]);
    });

    it.each([
      ['established', 0, 'reuses'],
      ['finWait', closeInit, 'reuses'],
      ['lastAck', closeInit, 'reuses'],
      ['timeWait', 0, 'reuses'],
      ['close', 0, 'reuses'],
      ['timeWait', closeInit, 'replaces'],
      ['close', closeInit, 'replaces'],
    ])(
      'a handshake that meets an entry in %s with the flags %i %s it',
      async (state, flags, outcome) => {
        const port = 21_000 + 10 * TcpState[state] + flags;
        const old = Object.assign(await connect(port + 1), bothWays(flags), {
          tcpState: TcpState[state],
          originalL4: (port << 16) | 22,
          replyL4: (22 << 16) | (port + 2),
        });
        await create(old);
        await events();
        const entry = await connect(port);
        const { destroy, update } = KernelEventKind;
        const isReused = outcome === 'reuses';
        const steps = await events();
        expect(steps.map(({ kind }) => kind)).toEqual([
          ...(isReused ? [] : [destroy, KernelEventKind.new]),
          update,
          update,
        ]);
        expect(steps.at(-2).entry.tcpState).toBe(synReceived);
        expect(steps.at(-2).entry.status & assured).toBe(isReused ? assured : 0);
        expect([entry.tcpState, natPort(entry)]).toEqual([established, isReused ? port + 2 : port]);
        expect(flagsOf(entry).map((it) => it & (closeInit | beLiberal))).toEqual([
          0,
          isReused ? beLiberal : 0,
        ]);
      },
    );

    it('destroys masqueraded entries with their address, but not injected ones', async () => {
      const own = await connect(20_030);
      const { originalL4, replyL4 } = flow(1);
      await create(Object.assign(own, { originalL4, replyL4 }));
      await events();
      subject.removeAddress();
      // Linux deletes them in a work queue.
      await expect.poll(async () => (await dump()).map(clientPort)).toEqual([1]);
      await expect.poll(() => received.length).toBeGreaterThan(0);
      const destroys = await events();
      expect(destroys.map(({ kind, entry }) => [kind, clientPort(entry)])).toEqual([
        [KernelEventKind.destroy, 20_030],
      ]);
      expect(isSuspectDestroy(destroys[0]!.entry, destroys[0]!.portId)).toBe(true);
      expect((await dump()).map(clientPort)).toEqual([1]);
    });
  });
});
