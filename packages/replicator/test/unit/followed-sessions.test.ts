import { FlowRecord } from '@raftwall/flow-table';
import { expect, it } from 'vitest';
import { FollowedSessions } from '../../src/moves/judge/followed-sessions.ts';
import { noCounts } from '../../src/moves/judge/session-history.ts';

/** A kernel with one session, whose packets count only under a watched id. */
async function oneSession() {
  const counts = new Map();
  const watch = async (ids) => {
    for (const id of ids) counts.set(id, noCounts());
  };
  const kernel = {
    id: 1 as number | null,
    send(packets: number, newAcks: number) {
      const counted = counts.get(kernel.id)?.[0];
      if (counted === undefined) return;
      counted.forwarded += packets;
      counted.acked += newAcks;
    },
  };
  const sessions = new FollowedSessions([null, { id: 1, flow: new FlowRecord() }], {
    counter: { watch, watchAlso: watch, read: async () => ({ sessions: counts }) },
    lookup: { idsOf: async () => [kernel.id] },
  });
  await sessions.start();
  return { kernel, read: async () => (await sessions.read())[1][0] };
}

it('goes on counting a session whose entry was replaced', async () => {
  const { kernel, read } = await oneSession();
  kernel.send(5, 5);
  for (kernel.id of [null, 2]) expect(await read()).toMatchObject({ forwarded: 5, acked: 5 });
  kernel.send(3, 3);
  expect(await read()).toMatchObject({ forwarded: 8, acked: 7 });
});

it('does not take a retransmission through the new entry for progress', async () => {
  const { kernel, read } = await oneSession();
  kernel.send(5, 5);
  kernel.id = 2;
  await read();
  kernel.send(3, 1);
  expect(await read()).toMatchObject({ forwarded: 8, acked: 5 });
});
