import { expect, it, onTestFinished } from 'vitest';
import { Member } from './pair.ts';

const incarnation = '7'.repeat(32);
/** No check of a connection falls into a test, so only the ping after the handshake fetches a note. */
const limits = { idleTimeoutMs: 600_000 };
const newer = { featureLevels: { min: 3, max: 4 }, limits };

async function started(member: Member, note?: string): Promise<Member> {
  member.note = note;
  onTestFinished(() => member.transport.stop());
  return await member.start();
}

async function pairWith(note?: string, options = {}): Promise<[Member, Member]> {
  const a = await started(new Member('a', newer));
  const b = await started(new Member('b', { limits, ...options }, incarnation), note);
  return [a.knows(b), b.knows(a)];
}

function sendHeartbeat({ id, transport }: Member, to: Member): void {
  transport.send({ kind: 'heartbeat', from: id, to: to.id, term: 1, commit: 0, readRound: 0 });
}

async function expectContact(a: Member, b: Member): Promise<void> {
  await expect.poll(() => a.transport.isReachable('b') && b.transport.isReachable('a')).toBe(true);
  sendHeartbeat(a, b);
  sendHeartbeat(b, a);
  await expect.poll(() => [a.received.length, b.received.length]).toEqual([1, 1]);
  expect(a.transport.contactOf('b').failure).toBeNull();
}

async function expectRefusal(a: Member, b: Member): Promise<void> {
  const failure = { reason: 'feature-level', message: expect.stringContaining('upgrade it') };
  await expect.poll(() => a.transport.contactOf('b').failure).toEqual({ ...failure, code: '' });
  await expect
    .poll(() => {
      sendHeartbeat(a, b);
      sendHeartbeat(b, a);
      return b.transport.contactOf('a').failure;
    })
    .toMatchObject(failure);
  expect([a.transport.isReachable('b'), a.transport.takesDirect('b')]).toEqual([false, false]);
}

it('a peer that is refused for its note exchanges no message, and learns why', async () => {
  const [a, b] = await pairWith('old');
  await expectRefusal(a, b);
  expect([a.received, b.received, [...a.notes]]).toEqual([[], [], []]);
});

it('a peer without a note is admitted, until its first note has it refused', async () => {
  const [a, b] = await pairWith();
  await expectContact(a, b);
  b.note = 'old';
  b.transport.sendNote();
  await expectRefusal(a, b);
  expect([a.received.length, b.received.length]).toEqual([1, 1]);
});

it.each([undefined, 'new'])(
  'the refusal ends when the peer restarts with the note %s',
  async (note) => {
    const [a, b] = await pairWith('old');
    await expectRefusal(a, b);
    const listen = b.address;
    await b.transport.stop();
    const upgraded = await started(new Member('b', { listen, limits }, incarnation), note);
    await expectContact(a, upgraded.knows(a));
  },
);

it('the note of a peer of the same level is not judged', async () => {
  const [a, b] = await pairWith('old', newer);
  await expectContact(a, b);
  b.transport.sendNote();
  await expect.poll(() => a.notes.get('b')).toBe('old');
  expect(a.transport.isReachable('b')).toBe(true);
});
