import { describe, expect, it, vi } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { KernelEventKind } from '../../src/base/ports.ts';
import { withProofs } from '../../src/health/facts/proof-board.ts';
import { flowOf } from '../support/flows.ts';
import { WatchedNode, watchedCluster } from '../support/watched-cluster.ts';

const nat = (sport: number, spec = {}) => flowOf({ sport, natTo: '192.168.1.100', ...spec });
const proofOf = (node, id: string) => node.admin.status().members.find((it) => it.id === id).proof;

async function clusterWith(flows: number) {
  const site = await watchedCluster();
  for (let sport = 1; sport <= flows; sport += 1) site.fw1.node.kernel.born(nat(sport));
  await site.clock.advance(3_000);
  expect(site.fw3.health.sessionsSafe).toBe(true);
  return site;
}

function expectFailure({ fw1, fw2, fw3 }, failure: RegExp) {
  for (const { health } of [fw1, fw2, fw3]) {
    expect(health).toMatchObject({ sessionsSafe: false, severity: 'error' });
    expect(health.summary).not.toContain('would survive');
    const found = health.problems.find((it) => it.code === 'proof-failed' && it.member === 'fw2');
    expect(found?.message).toMatch(failure);
  }
}

describe('the proof', () => {
  it('stays fresh on an idle cluster, and leaves no entry and no count', async () => {
    const { clock, fw1, fw2, fw3 } = await clusterWith(0);
    await clock.advance(20_000);
    for (const node of [fw1, fw2, fw3]) {
      expect(proofOf(node, 'fw1')).toBeNull();
      expect(proofOf(node, 'fw2')).toMatchObject({ state: 'fresh', failure: null });
      expect(proofOf(node, 'fw2').ageMs).toBeLessThan(3_000);
      const { kernel, table, replicator } = node.node;
      expect([kernel.count(), table.size, replicator.dependencies.counters.events.new]).toEqual([
        0, 0, 0,
      ]);
    }
  });

  const silence = ({ node }) => Object.assign(node.kernel, { emit: () => undefined });
  const dropLarge = ({ node }) => {
    const send = node.sendDirect.bind(node);
    node.sendDirect = (to, data) => data.length > 1_500 || send(to, data);
  };
  it.each([
    ['the active kernel emits no events', ({ fw1 }) => silence(fw1), /events of fw1 are lost/],
    ["the standby's kernel emits no events", ({ fw2 }) => silence(fw2), /its conntrack events/],
    ['the active kernel hangs', ({ fw1 }) => fw1.node.kernel.pause(), /kernel of fw1 does not/],
    ["the standby's kernel hangs", ({ fw2 }) => fw2.node.kernel.pause(), /did not answer/],
    [
      'it refuses entries',
      ({ fw2 }) => Object.assign(fw2.node.kernel, { refuses: () => 1 }),
      /refuses/,
    ],
    ['large requests are lost', ({ fw1 }) => dropLarge(fw1), /MTU/],
    ['large answers are lost', ({ fw2 }) => dropLarge(fw2), /MTU/],
  ])('fails without traffic when %s', async (_, inject, failure) => {
    const site = await clusterWith(0);
    inject(site);
    await site.clock.advance(6_000);
    expectFailure(site, failure);
  });

  it.each([
    ['its kernel hangs', (it) => it.node.kernel.pause()],
    [
      'it is behind',
      ({ node }, clock) => {
        const send = node.sendDirect.bind(node);
        node.sendDirect = (to, data) =>
          data.length > 1_500
            ? Boolean(clock.setTimer(1_500, () => send(to, data)))
            : send(to, data);
      },
    ],
    ['its daemon stalls', (it) => [dropLarge(it), it.watch.stop()]],
  ])('V8 does not blame the MTU when %s', async (_, inject) => {
    const { clock, fw1, fw2 } = await clusterWith(0);
    inject(fw2, clock);
    for (let second = 0; second < 12; second += 1) {
      await clock.advance(1_000);
      expect(JSON.stringify(fw1.admin.status())).not.toContain('MTU');
    }
    expect(fw1.codes).toContain('proof-failed');
  });

  it('does not hold the flows against a standby that it lacked before it was ready', async () => {
    const { clock, fw1, fw2 } = await clusterWith(5);
    void fw2.node.replicator.drain();
    await clock.advance(500);
    fw2.node.kernel.refuses = (_, flow) => Number(flow.originalL4 >>> 16 === 5_000);
    fw1.node.kernel.born(nat(5_000));
    await clock.advance(4_000);
    expect(proofOf(fw1, 'fw2').failure).toBeNull();
  });

  it('still suggests the MTU when the standby is not ready', async () => {
    const { clock, fw1, fw2 } = await clusterWith(0);
    dropLarge(fw2);
    void fw2.node.replicator.drain();
    await clock.advance(6_000);
    expect(fw1.health.problems[0].message).toMatch(/^There is no proof that fw2 .*MTU/);
  });

  const damages = [
    ['is gone', (kernel) => kernel.vanished(nat(2))],
    ['has another NAT port', (kernel) => kernel.unobserved(nat(2, { natPort: 9 }))],
    ['has another mark', (kernel) => kernel.unobserved(nat(2, { mark: 9 }))],
    ['is closed', (kernel) => kernel.unobserved(nat(2, { state: 8 }))],
  ];
  const tested = bySize({ gate: damages.slice(0, 2), long: damages });

  it.each(tested)(
    "fails when a standby's entry %s, until a resync repairs it",
    async (_, inject) => {
      const site = await clusterWith(5);
      inject(site.fw2.node.kernel);
      await site.clock.advance(4_000);
      expectFailure(site, /1 of 5 sampled flows of fw1 .* 192\.168\.0\.3:2 /);
      expect(proofOf(site.fw1, 'fw3').state).toBe('fresh');
      await site.clock.advance(35_000);
      expect(site.fw3.health).toMatchObject({ sessionsSafe: true, problems: [] });
    },
  );

  it('finds one new flow that is missing among many, and does not pass by chance afterwards', {
    tags: ['long'],
  }, async () => {
    const site = await clusterWith(1_000);
    site.fw2.node.kernel.refuses = (_, flow) => Number(flow.originalL4 >>> 16 === 5_000);
    site.fw1.node.kernel.born(nat(5_000));
    for (let round = 0; round < 4; round += 1) {
      await site.clock.advance(4_000);
      expectFailure(site, /192\.168\.0\.3:5000 /);
    }
    site.fw1.node.kernel.died(nat(5_000));
    await site.clock.advance(4_000);
    expect(proofOf(site.fw3, 'fw2').state).toBe('fresh');
  });

  it('fails while another program deletes entries, although each is restored at once', async () => {
    const site = await clusterWith(5);
    site.fw2.node.kernel.deletedBy(4_711, nat(2));
    await site.clock.advance(4_000);
    expect(site.fw2.node.kernel.count()).toBe(5);
    expectFailure(site, /another program/);
    await site.clock.advance(10_000);
    expect(proofOf(site.fw3, 'fw2').state).toBe('fresh');
  });

  it('finds the one entry among many that another program has closed', {
    tags: ['long'],
  }, async () => {
    const site = await clusterWith(1_000);
    site.fw2.node.kernel.unobserved(nat(77, { state: 8 }));
    site.fw2.node.kernel.emit(KernelEventKind.update, nat(77, { state: 8 }), 4_711);
    await site.clock.advance(4_000);
    expectFailure(site, /another program has changed/);
    site.fw2.node.kernel.unobserved(nat(77));
    await site.clock.advance(3_000);
    expect(proofOf(site.fw3, 'fw2').state).toBe('fresh');
  });

  it.each([
    ['its kernel emits no events', (kernel) => vi.spyOn(kernel, 'emit').mockReturnValue(undefined)],
    [
      'one flow among many is missing',
      (kernel) => {
        const before = kernel.refuses;
        kernel.refuses = (_, flow) => Number(flow.originalL4 >>> 16 === 5_000);
        return { mockRestore: () => Object.assign(kernel, { refuses: before }) };
      },
    ],
  ])('M11: a standby is not ready while %s, and does not flap', async (_, inject) => {
    const { clock, fw1, fw2, fw3 } = await clusterWith(100);
    const fault = inject(fw2.node.kernel);
    fw1.node.kernel.born(nat(5_000));
    await clock.advance(10_000);
    expect(fw2.admin.status().ready).toBe(true);
    await clock.advance(12_000);
    for (let second = 0; second < 40; second += 1) {
      expect(fw2.admin.status().notReadyReason).toMatch(/^its proof keeps failing/);
      await clock.advance(1_000);
    }
    expect([fw1, fw3].map(({ admin }) => admin.status().ready)).toEqual([true, true]);
    fault.mockRestore();
    await clock.advance(45_000);
    expect(fw2.admin.status().ready).toBe(true);
  });

  it.each([
    ['one delete by another program', ({ fw2 }) => fw2.node.kernel.deletedBy(4_711, nat(2))],
    ['a fault of the active kernel', ({ fw1 }) => silence(fw1)],
  ])('M11: a standby stays ready after %s', async (_, inject) => {
    const site = await clusterWith(5);
    inject(site);
    for (let second = 0; second < 25; second += 1) {
      await site.clock.advance(1_000);
      expect(site.fw2.admin.status().ready).toBe(true);
    }
  });

  it('measures the delay of a new flow', async () => {
    const { clock, fw1, fw2 } = await clusterWith(0);
    const execute = fw2.node.kernel.execute.bind(fw2.node.kernel);
    fw2.node.kernel.execute = async (batch) => {
      if (batch.messages[0].flow.protocol === 6)
        await new Promise((done) => clock.setTimer(300, done));
      return execute(batch);
    };
    for (let sport = 1; sport < 15; sport += 1) {
      fw1.node.kernel.born(nat(sport));
      await clock.advance(400);
    }
    expect(proofOf(fw1, 'fw2').state).toBe('fresh');
    expect(proofOf(fw1, 'fw2').delayMs).toBeGreaterThanOrEqual(300);
    expect(proofOf(fw1, 'fw3').delayMs).toBeLessThan(100);
  });

  it('does not blame the MTU for the checks that a restarted daemon has missed', async () => {
    const { clock, fw1, fw2, fw3 } = await clusterWith(0);
    fw2.watch.stop();
    dropLarge(fw2);
    await clock.advance(4_000);
    new WatchedNode(fw2.node, 'follow', () => [fw1, fw3]);
    expect(fw1.health).toMatchObject({ problems: [], sessionsSafe: false });
    await clock.advance(5_000);
    expect(fw1.health.problems[0].message).toContain('MTU');
  });

  it('follows a failover without an alarm', async () => {
    const { clock, fw1, fw2, fw3 } = await clusterWith(5);
    fw1.node.setVrrp('BACKUP');
    fw2.node.setVrrp('MASTER');
    for (let step = 0; step < 50; step += 1) {
      await clock.advance(100);
      expect(fw3.codes).not.toContain('proof-failed');
    }
    expect([proofOf(fw3, 'fw1').state, proofOf(fw3, 'fw2')]).toEqual(['fresh', null]);
  });
});

describe('the proofs that a member has received', () => {
  const members = [
    { id: 'fw1', state: 'active', reachable: true },
    { id: 'fw2', state: 'standby', reachable: true },
  ];

  it('fail when none comes', async () => {
    const { clock, fw1, fw3 } = await clusterWith(0);
    vi.spyOn(fw1.node.replicator.parts.firewall.proof.prover, 'results', 'get').mockReturnValue({});
    await clock.advance(4_000);
    expect(fw3.health).toMatchObject({ sessionsSafe: false, problems: [] });
    await clock.advance(2_000);
    expect(fw3.health.problems[0]).toMatchObject({ code: 'proof-failed', severity: 'error' });
  });

  it('fail when no new one comes', () => {
    const proofs = { fw2: { ageMs: 1_000, delayMs: 2, failure: null } };
    const all = new Map([
      ['fw1', { atMs: 6_000, proofs }],
      ['fw2', { atMs: 6_000, proofs: {} }],
    ]);
    const stateAt = (ms: number) => withProofs(members, all, ms)[1].proof.state;
    expect([6_000, 10_000, 10_001].map(stateAt)).toEqual(['fresh', 'fresh', 'failed']);
  });
});
