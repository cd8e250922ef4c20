import { describe, expect, it, vi } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import type { FlowProbe } from '../../src/moves/drill/drill.ts';
import type { TrafficWatch } from '../../src/moves/judge/session-watch.ts';
import { Admin } from '../../src/operator/admin.ts';
import type { DrillReport, DrillRequest } from '../../src/views/admin-port.ts';
import { activeCluster, FakeCluster } from '../support/fake-cluster.ts';
import { settle } from '../support/manual-clock.ts';

const request: DrillRequest = { target: null, group: null, returns: true };
const groups = [{ name: 'default', select: null, virtualAddresses: ['192.168.0.100'] }];
const stepMs = 10;
/** How long VRRP of the test takes from the step back of the others. */
const vrrpSteps = 3;

/** Whoever is MASTER answers, unless nobody shall. */
class FakeProbe implements FlowProbe {
  readonly addresses: string[] = [];
  answers = true;
  stopped = 0;
  #onAnswer: (isOwn: boolean) => void = () => undefined;

  start(address: string, onAnswer: (isOwn: boolean) => void): () => void {
    this.addresses.push(address);
    this.#onAnswer = onAnswer;
    return () => {
      this.stopped += 1;
      this.#onAnswer = () => undefined;
    };
  }

  answer(isOwn: boolean): void {
    if (this.answers) this.#onAnswer(isOwn);
  }
}

/** fw1 is active; VRRP moves the address some steps behind each handover, answers come in every step while somebody has it. */
async function drilled(
  wanted: Partial<DrillRequest>,
  change: (cluster: FakeCluster, probe: FakeProbe) => void = () => undefined,
  traffic?: TrafficWatch,
) {
  const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3'], [], groups).start();
  cluster.node('fw1').setVrrp('MASTER');
  await cluster.clock.advance(1_000);
  const probe = new FakeProbe();
  const admin = new Admin(
    { vrrpMode: 'follow', transferTimeoutMs: 5_000 },
    cluster.node('fw1').replicator,
    probe,
    undefined,
    traffic && { judge: { watch: async () => traffic }, problems: () => [], contactOf: () => null },
  );
  const status = vi.spyOn(admin, 'status');
  change(cluster, probe);
  const outcome: { report?: DrillReport; error?: unknown } = {};
  admin.drill({ ...request, ...wanted }).then(
    (report) => Object.assign(outcome, { report }),
    (error: unknown) => Object.assign(outcome, { error }),
  );
  const seen = new Map<number, number>();
  for (let step = 0; step < 6_000 && Object.keys(outcome).length === 0; step += 1) {
    const moves = cluster.commands().flatMap((it) => (it.kind === CommandKind.handover ? it : []));
    for (const [position, { target }] of moves.entries()) {
      const since = step - (seen.get(position) ?? step);
      if (!seen.has(position)) seen.set(position, step);
      if (since === 1) for (const node of cluster.nodes) node.setVrrp('BACKUP');
      if (since === vrrpSteps) cluster.node(target).setVrrp('MASTER');
    }
    const holder = cluster.nodes.find(({ vrrp }) => vrrp === 'MASTER');
    if (holder !== undefined) probe.answer(holder.id === 'fw1');
    await cluster.clock.advance(stepMs);
    await settle();
  }
  return { cluster, probe, status, ...outcome };
}

describe('a failover drill', () => {
  it('moves the traffic there and back, and measures both moves on the node that had it', async () => {
    const { cluster, probe, report } = await drilled({});
    expect(report).toMatchObject({
      group: 'default',
      virtualAddress: '192.168.0.100',
      returned: true,
      remark: null,
      moves: [
        { from: 'fw1', to: 'fw2' },
        { from: 'fw2', to: 'fw1', interruptionMs: null },
      ],
    });
    for (const { detectionMs, takeoverMs, firstPacketMs } of report?.moves ?? []) {
      expect(detectionMs).toBeGreaterThan(0);
      expect(firstPacketMs).toBeGreaterThan(0);
      // One look may see both.
      expect(takeoverMs).toBeGreaterThanOrEqual(detectionMs!);
    }
    const [there] = report?.moves ?? [];
    expect(there?.interruptionMs).toBeGreaterThanOrEqual((vrrpSteps - 1) * stepMs);
    expect(there?.interruptionMs).toBeLessThan(there!.firstPacketMs!);
    expect(cluster.node('fw1').state.group('default')).toMatchObject({
      node: 'fw1',
      released: false,
    });
    // The way back is refused once: this node is not ready until the new active node's kernel is in the log.
    expect(probe.addresses).toEqual(['192.168.0.100', '192.168.0.100', '192.168.0.100']);
    expect(probe.stopped).toBe(3);
  });

  it.each([true, false])(
    'does not time a return by preemption (probes answered: %s)',
    async (answers) => {
      const { report } = await drilled({}, (cluster, probe) => {
        const preempt = (): void => {
          if (probe.stopped === 0) return void cluster.clock.setTimer(stepMs, preempt);
          probe.answers = answers;
          cluster.node('fw2').setVrrp('BACKUP');
          cluster.node('fw1').setVrrp('MASTER');
        };
        preempt();
      });
      expect(report).toMatchObject({
        returned: true,
        remark: expect.stringContaining('fw1 took the traffic back by itself'),
        moves: [
          { from: 'fw1', to: 'fw2' },
          { from: 'fw2', to: 'fw1', takeoverMs: null, firstPacketMs: null },
        ],
      });
    },
  );

  it('does not poll the status', async () => {
    const { status } = await drilled({});
    expect(status.mock.calls.length).toBeLessThan(4);
  });

  it('reports both moves if the target is active only between two polls', async () => {
    const { report } = await drilled({}, (cluster) => {
      const preempt = (): void => {
        if (cluster.node('fw1').state.group('default').node !== 'fw2')
          return void cluster.clock.setTimer(1, preempt);
        cluster.node('fw2').setVrrp('BACKUP');
        cluster.node('fw1').setVrrp('MASTER');
      };
      preempt();
    });
    expect(report).toMatchObject({ returned: true, moves: [{ to: 'fw2' }, { to: 'fw1' }] });
  });

  it.each([
    ['failed', 'fw1'],
    ['passed', 'fw2'],
  ] as const)('that is to stay ends as %s on %s', async (result, active) => {
    const traffic = { result, message: '', interfaces: [] };
    const conclusion = { target: 'fw2', traffic };
    const watch = {
      untilMoved: async () => {},
      judge: async () => ({ stops: result === 'failed' ? 'all' : 'nothing', conclusion }),
      afterReturn: async () => conclusion,
      close: vi.fn(),
    };
    const { cluster, report } = await drilled({ returns: false }, undefined, watch);
    expect(report).toMatchObject({ returned: active === 'fw1', traffic });
    expect(cluster.node('fw1').state.group('default').node).toBe(active);
    expect(watch.close).toHaveBeenCalledOnce();
  });

  it('stays where it went if that is wanted, and goes to whom it is told', async () => {
    const { cluster, report } = await drilled({ target: 'fw3', returns: false });
    expect(report).toMatchObject({ returned: false, moves: [{ from: 'fw1', to: 'fw3' }] });
    expect(cluster.node('fw1').state.group('default').node).toBe('fw3');
  });

  it('says so if nobody answers the synthetic flow, which is no failure of the drill', async () => {
    const { report } = await drilled({}, (_, probe) => {
      probe.answers = false;
    });
    expect(report).toMatchObject({
      returned: true,
      remark: expect.stringMatching(/^no probe packet was answered/),
      moves: [{ firstPacketMs: null, interruptionMs: null }, { firstPacketMs: null }],
    });
  });

  it('reports where the traffic is if it cannot be moved back', async () => {
    const { report } = await drilled({}, (cluster) => {
      // Leadership does not go to who is to get the traffic back.
      void cluster.node('fw1').replicator.parts.consensus.transferLeadership('fw3');
      cluster.unfit.add('fw1');
    });
    expect(report).toMatchObject({
      returned: false,
      moves: [{ from: 'fw1', to: 'fw2' }],
      remark: expect.stringMatching(/^default was not moved back: the leader did not change/),
    });
  });

  it('moves leadership again where one attempt was given up', async () => {
    const { cluster, report } = await drilled({ returns: false }, (cluster) => {
      cluster.unfit.add('fw2');
      cluster.clock.setTimer(1_500, () => void cluster.unfit.clear());
    });
    expect(report).toMatchObject({ returned: false, moves: [{ to: 'fw2' }] });
    expect(cluster.node('fw1').replicator.parts.consensus.status().leader).toBe('fw2');
  });

  it.each([
    ['an unknown group', { group: 'red' }, { code: 'unknown-group' }],
    ['a target that is no member', { target: 'fw9' }, { code: 'unknown-member' }],
    ['itself as the target', { target: 'fw1' }, { code: 'transfer-failed' }],
  ])('is refused with %s, and nothing has moved', async (_, wanted, refusal) => {
    const { cluster, probe, error } = await drilled(wanted);
    expect(error).toMatchObject(refusal);
    expect(cluster.commands().some(({ kind }) => kind === CommandKind.handover)).toBe(false);
    expect(probe.stopped).toBe(probe.addresses.length);
  });

  it('is refused while no other member is ready', async () => {
    const { error } = await drilled({}, (cluster) => {
      for (const id of ['fw2', 'fw3']) {
        cluster.node(id).replicator.first.dispatch({ kind: 'fail', reason: 'the disk is gone' });
        const { addresses } = cluster.node(id);
        const said = { addresses, kernelIncarnation: 'boot-1', ready: false, featureLevel: 1 };
        cluster.inject({ kind: CommandKind.member, node: id, ...said });
      }
    });
    expect(error).toMatchObject({ code: 'not-ready' });
  });

  it('is asked of the active node, one at a time', async () => {
    const cluster = await activeCluster();
    const options = { vrrpMode: 'follow', transferTimeoutMs: 1_000 } as const;
    const other = new Admin(options, cluster.node('fw2').replicator);
    await expect(other.drill(request)).rejects.toMatchObject({
      code: 'not-active',
      message: 'fw2 does not carry the traffic; run the drill on fw1',
    });
    await cluster.clock.advance(1_000);
    const admin = new Admin(options, cluster.node('fw1').replicator);
    const first = admin.drill(request).catch((error: unknown) => error);
    await expect(admin.drill(request)).rejects.toMatchObject({ code: 'busy' });
    await cluster.clock.advance(2_000);
    expect(await first).toMatchObject({ code: 'transfer-failed' });
  });
});
