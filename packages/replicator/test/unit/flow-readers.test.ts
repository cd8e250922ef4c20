import { describe, expect, it } from 'vitest';
import { replicationDefaults } from '../../src/base/options.ts';
import type { Admin } from '../../src/operator/admin.ts';
import type { FlowQuery, FlowView } from '../../src/views/admin-port.ts';
import { Admins } from '../support/admins.ts';
import { site } from '../support/copying-site.ts';
import { flowOf, Status } from '../support/flows.ts';

const [SYN_RECV, FIN_WAIT, TIME_WAIT, CLOSE] = [2, 4, 7, 8];
const replied = Status.confirmed | Status.seenReply;

async function list(admin: Admin, query: FlowQuery = {}): Promise<FlowView[]> {
  await admin.waitForNewFlows(false);
  const flows: FlowView[] = [];
  for await (const page of admin.flows(query, 32)) flows.push(...page);
  return flows;
}

describe('a listing', () => {
  it.each(['fw1', 'fw2'])('on %s has a flow that has just opened', async (id) => {
    const { cluster, clock, fw1 } = await site();
    fw1.kernel.born(flowOf());
    const startMs = clock.nowMs();
    expect(await new Admins(cluster).ask(id, list)).toHaveLength(2);
    expect(clock.nowMs() - startMs).toBeLessThan(50);
  });

  it('writes nothing to the log, and does not end the delay of a young flow', async () => {
    const replication = { ...replicationDefaults, default: 'delayed', afterMs: 3_000 };
    const { cluster } = await site({ replication });
    const entries = cluster.log.length;
    expect(await new Admins(cluster).ask('fw2', list)).toEqual([]);
    expect(cluster.log).toHaveLength(entries);
  });
});

describe('a lone survivor', () => {
  /** Its table has only the flow with port 1, and its kernel only those from port 2 on. */
  async function survivor(flows: number) {
    const { cluster, clock, fw2 } = await site();
    fw2.connected = false;
    fw2.setVrrp('MASTER');
    await clock.advance(100);
    fw2.kernel.deletedBy(4711, flowOf({ sport: 1 }));
    for (let at = 0; at < flows; at += 1) fw2.kernel.unobserved(flowOf({ sport: 2 + at }));
    fw2.kernel.unobserved(flowOf({ dst: '127.0.0.1' }));
    const admins = new Admins(cluster);
    return { fw2, ask: <T>(request: (admin: Admin) => Promise<T>) => admins.ask('fw2', request) };
  }

  it('lists its kernel as it is now', async () => {
    const { fw2, ask } = await survivor(1);
    const flows = await ask(list);
    expect(flows).toMatchObject([{ node: 'fw2', original: { sport: 2 } }]);
    expect(await ask((it) => list(it, { key: flows[0]!.key }))).toEqual(flows);
    fw2.kernel.deletedBy(4711, flowOf({ sport: 2 }));
    expect(await ask(list)).toEqual([]);
  });

  it('gives each flow once in pages, also if another reader causes a dump', async () => {
    const { ask } = await survivor(1_200);
    const keys: string[] = [];
    for (let cursor: number | null = 0; cursor !== null; ) {
      const page = await ask((it) => it.flowPage({}, cursor!, 500));
      keys.push(...page.flows.map(({ key }) => key));
      cursor = page.next;
      expect(await ask((it) => list(it, { limit: 1_100 }))).toHaveLength(1_100);
    }
    expect([keys.length, new Set(keys).size]).toEqual([1_200, 1_200]);
  });

  it('explains its flows', async () => {
    const { ask } = await survivor(1);
    expect(await ask((it) => it.explain({ sport: 2 }))).toMatchObject({
      matched: 1,
      flows: [{ survives: false, reason: 'no-standby', members: ['fw2'] }],
      unanswered: ['fw1', 'fw3'],
    });
  });
});

it.each([
  { last: { state: TIME_WAIT }, handshakeMs: 10, kinds: ['new'] },
  { last: { state: FIN_WAIT }, handshakeMs: 10, kinds: ['new'] },
  { last: { state: TIME_WAIT }, handshakeMs: 1_000, kinds: ['update'] },
  { last: { state: CLOSE, status: replied }, handshakeMs: 10, kinds: [] },
])(
  'the stream has ESTABLISHED if a connection had it between two commits: %j',
  async ({ last, handshakeMs, kinds }) => {
    const { clock, fw1, fw2 } = await site();
    const got: string[] = [];
    fw2.replicator.flowFeed.watch({ state: 'ESTABLISHED' }, (events) =>
      got.push(...events.map(({ kind }) => kind)),
    );
    fw1.kernel.born(flowOf({ state: SYN_RECV, status: replied }));
    await clock.advance(handshakeMs);
    if (kinds.length > 0) fw1.kernel.changed(flowOf());
    fw1.kernel.changed(flowOf(last));
    await clock.advance(1_000);
    expect(got).toEqual(kinds);
  },
);
