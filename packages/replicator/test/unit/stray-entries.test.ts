import { describe, expect, it } from 'vitest';
import { site } from '../support/copying-site.ts';
import { flowOf, Status } from '../support/flows.ts';

const use = (natPort: number, spec = {}) => flowOf({ natTo: '192.168.1.100', natPort, ...spec });

describe.each([
  ['UDP', 17],
  ['TCP', 6],
])(
  '%s packets that reach a MASTER before their flow make entries that nobody answers',
  (_, protocol) => {
    const flow = use(5_000, { protocol });
    const unreplied = { protocol, status: Status.confirmed };
    const ofClient = use(5_001, unreplied);
    const ofServer = flowOf({
      ...unreplied,
      src: '192.168.1.3',
      dst: '192.168.1.100',
      sport: 22,
      dport: 5_000,
    });
    const senders = [
      ['the client', [ofClient]],
      ['the server', [ofServer]],
      ['both', [ofClient, ofServer]],
    ] as const;

    it.each(senders)('the row replaces those of %s', async (_, strays) => {
      const { cluster, clock, fw1, fw2 } = await site();
      fw2.connected = false;
      fw1.kernel.born(flow);
      await clock.advance(1_000);
      fw1.setVrrp('BACKUP');
      fw2.setVrrp('MASTER');
      for (const stray of strays) fw2.kernel.born(stray);
      await clock.advance(200);
      fw2.connected = true;
      fw2.catchUp();
      await clock.advance(3_000);
      for (const { kernel } of cluster.nodes) expect(kernel.get(flow)?.replyL4).toBe(flow.replyL4);
    });

    it.each(senders)(
      'a promotion replaces those that %s made during its dump',
      async (_, strays) => {
        const { cluster, clock, fw1, fw2 } = await site();
        fw1.kernel.born(flow);
        await clock.advance(1_000);
        fw2.losePower();
        fw1.setVrrp('BACKUP');
        await clock.advance(1_000);
        for (const stray of strays) fw2.kernel.unobserved(stray);
        fw2.kernel.duringDump = () => {
          fw2.kernel.duringDump = null;
          for (const stray of strays) fw2.kernel.born(stray);
        };
        fw2.setVrrp('MASTER');
        await fw2.start();
        await clock.advance(3_000);
        for (const { kernel } of cluster.nodes)
          expect(kernel.get(flow)?.replyL4).toBe(flow.replyL4);
      },
    );

    it.each(senders)("the former MASTER's flow replaces those of %s", async (_, strays) => {
      const { cluster, clock, fw1, fw2 } = await site();
      fw1.connected = false;
      cluster.elect('fw2');
      fw1.kernel.born(flow);
      fw1.setVrrp('BACKUP');
      fw2.setVrrp('MASTER');
      await clock.advance(1_000);
      for (const stray of strays) fw2.kernel.born(stray);
      fw1.connected = true;
      fw1.catchUp();
      await clock.advance(3_000);
      for (const { kernel } of cluster.nodes) expect(kernel.get(flow)?.replyL4).toBe(flow.replyL4);
    });

    it('the row wins on all firewalls if one is answered between its look-up and its delete', async () => {
      const { cluster, clock, fw1, fw2 } = await site();
      const answers = [use(5_001, { protocol })];
      fw2.connected = false;
      fw1.kernel.born(flow);
      await clock.advance(1_000);
      fw1.setVrrp('BACKUP');
      fw2.setVrrp('MASTER');
      fw2.kernel.born(ofClient);
      await clock.advance(200);
      fw2.kernel.refuses = (verb) => {
        if (verb === 'delete' && answers.length > 0) fw2.kernel.changed(answers.pop());
        return 0;
      };
      fw2.connected = true;
      fw2.catchUp();
      await clock.advance(3_000);
      expect(answers).toEqual([]);
      for (const { kernel } of cluster.nodes) expect(kernel.get(flow)?.replyL4).toBe(flow.replyL4);
    });
  },
);

it.each(['row', "former MASTER's flow"])(
  'the %s replaces a stray entry that counts as a one-way flow by then',
  async (source) => {
    const { cluster, clock, fw1, fw2 } = await site();
    const flow = use(5_000, { protocol: 17 });
    const cutOff = source === 'row' ? fw2 : fw1;
    cutOff.connected = false;
    cluster.elect('fw3');
    fw1.kernel.born(flow);
    await clock.advance(500);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await clock.advance(2_000);
    fw2.kernel.born(use(5_001, { protocol: 17, status: Status.confirmed | Status.srcNat }));
    await clock.advance(6_000);
    cutOff.connected = true;
    cutOff.catchUp();
    await clock.advance(3_000);
    for (const { kernel } of cluster.nodes) expect(kernel.get(flow)?.replyL4).toBe(flow.replyL4);
  },
);

it('a promotion replaces a stray entry that its dump has missed', async () => {
  const { cluster, clock, fw1, fw2 } = await site();
  const flow = use(5_000, { protocol: 17 });
  fw1.kernel.born(flow);
  await clock.advance(3_000);
  fw2.kernel.vanished(flow);
  fw2.replicator.first.parts.promotion.forget();
  fw2.kernel.duringDump = () =>
    fw2.kernel.born(use(5_001, { protocol: 17, status: Status.confirmed }));
  fw1.setVrrp('BACKUP');
  fw2.setVrrp('MASTER');
  await clock.advance(3_000);
  for (const { kernel } of cluster.nodes) expect(kernel.get(flow)?.replyL4).toBe(flow.replyL4);
});
