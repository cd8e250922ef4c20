import { describe, expect, it } from 'vitest';
import type { Mover } from '../../src/moves/supervisor/judgement.ts';
import { noCounts } from '../../src/moves/supervisor/session-history.ts';
import { SessionWatch } from '../../src/moves/supervisor/session-watch.ts';

/** Where the packets of the client and of the server pass: the origin, the target, dropped by the target, or none. `r`: they only retransmit. `c`: it is closed. */
type Packets = `${'o' | 't' | 'd' | '-'}${'o' | 't' | 'd' | '-'}${'r' | 'c' | ''}`;

interface Story {
  /** By the time since the move. */
  readonly moved: (ms: number, session: number) => Packets;
  readonly returned?: Packets;
  readonly sessions?: number;
  readonly isTcp?: boolean;
  /** So many of the sessions, the first, are UDP anyway. */
  readonly udpSessions?: number;
  readonly mover?: Mover;
  readonly hookMs?: number;
  readonly targetAnswersMs?: number;
  readonly targetKeepsMs?: number;
  readonly pathFailure?: string;
  readonly arrivalMs?: number;
  readonly isService?: true;
  /** It does not answer the origin's probe. */
  readonly deadHost?: 'client' | 'server';
}

const hosts = ['client', 'server'].map((address) => ({ address, port: 9 }));

async function judge(story: Story) {
  const { sessions = 10, isTcp = true, mover = 'vrrp', returned = 'oo', hookMs = 0 } = story;
  const { targetAnswersMs = Infinity, targetKeepsMs = Infinity } = story;
  const each = <T>(make: (at: number) => T) =>
    Array.from({ length: sessions }, (_, at) => make(at));
  const hasTcp = (at: number) => isTcp && at >= (story.udpSessions ?? 0);
  const counts = { origin: each(noCounts), target: each(noCounts) };
  let nowMs = -1_500;
  let packetsOf = (at: number) => (nowMs <= 0 ? 'oo' : story.moved(nowMs, at));
  const send = (at: number, side: number, packets: string) => {
    if (packets[side] === '-') return;
    const isOrigin = packets[side] === 'o';
    const it = counts[isOrigin ? 'origin' : 'target'][at][side];
    it.arrived += 1;
    if (packets[side] === 'd') return;
    it.forwarded += 1;
    if (packets.endsWith('c')) it.closed += 1;
    it.exit = [isOrigin ? 'wan' : 'eno1', 'lan'][side];
    if (hasTcp(at)) it.acked = packets.endsWith('r') ? Math.max(1, it.acked) : it.acked + 1;
  };
  const watch = new SessionWatch(
    { origin: 'fw1', target: 'fw2', mover },
    each(
      (at) =>
        ({
          family: 'ipv4',
          isTcp: hasTcp(at),
          interfaces: ['lan', 'wan'],
          hosts,
          isService: story.isService,
        }) as const,
    ),
    {
      read: async (firewall) => {
        if (firewall === 'target' && nowMs > targetAnswersMs) throw new Error('it did not answer');
        return { counts: counts[firewall], isArriving: nowMs < (story.arrivalMs ?? -Infinity) };
      },
      isAlive: async ({ address }) => address !== story.deadHost,
      pathFailure: () => story.pathFailure,
      isHookRunning: () => nowMs < hookMs,
      sleep: async (ms) => {
        nowMs += ms;
        for (const at of counts.origin.keys())
          for (const side of [0, 1]) send(at, side, packetsOf(at));
      },
      close: async () => undefined,
    },
  );
  await watch.takeBaseline();
  const mustReturn = await watch.follow(() => {
    if (nowMs < 0) return 'pending';
    return nowMs > targetKeepsMs ? 'over' : 'moved';
  });
  const stayMs = nowMs;
  packetsOf = () => returned;
  return { ...(await watch.conclude(true)), mustReturn, stayMs };
}

describe("a move's traffic", () => {
  it('fails if the target gives the VIPs up for a dead path', async () => {
    const story = { moved: () => 'oo', targetKeepsMs: 500, pathFailure: 'wan of fw2 is dead' };
    expect(await judge(story)).toMatchObject({
      result: 'failed',
      message: expect.stringContaining('wan of fw2'),
    });
  });

  it.each([1, 10])(
    'fails if %i sessions deliver new data in one direction until their first timeout',
    async (late) => {
      const moved = (ms: number, at: number) => (ms <= 750 && at < late ? 'tt' : 'ttr');
      expect(await judge({ moved })).toMatchObject({ result: 'failed', mustReturn: true });
    },
  );

  it.each<[string, Story]>([
    ['busy TCP sessions', { moved: () => 'tt' }],
    ['UDP sessions', { moved: () => 'tt', isTcp: false }],
    ['one session that pauses', { moved: (ms) => (ms < 4_000 ? '--' : 'tt'), sessions: 1 }],
    ['sessions of which most close', { moved: (_, at) => (at === 0 ? 'tt' : '--') }],
    ['one server that goes down', { moved: (_, at) => (at === 0 ? 't-r' : 'tt') }],
    ['a router that follows after a second', { moved: (ms) => (ms < 1_500 ? 'to' : 'tt') }],
    [
      'routes that converge slowly',
      { moved: (ms) => (ms < 30_000 ? 'to' : 'tt'), mover: 'routes' },
    ],
    [
      'a notify script that announces an address after 4 s',
      { moved: (ms) => (ms < 4_000 ? 'to' : 'tt'), mover: 'scripts' },
    ],
    [
      'a pause until a notify script has added an address',
      { moved: (ms) => (ms < 4_000 ? 't-r' : 'tt'), mover: 'scripts' },
    ],
    [
      'a pause while a hook runs',
      { moved: (ms) => (ms < 9_000 ? 't-r' : 'tt'), mover: 'hook', hookMs: 8_000 },
    ],
    ['a lease that takes 12 s', { moved: (ms) => (ms < 12_000 ? 'd-r' : 'tt'), arrivalMs: 12_500 }],
    [
      'a lease, after which one session retransmits much later',
      { moved: (ms, at) => (ms < 12_000 ? 'd-r' : at > 0 ? 'tt' : '--'), arrivalMs: 12_500 },
    ],
  ])('passes with %s', async (_, story) => {
    expect(await judge(story)).toMatchObject({ result: 'passed', mustReturn: false });
  });

  it.each<[string, Story, RegExp]>([
    ['a dead port', { moved: () => 't-r', sessions: 1 }, /to wan \(eno1 on fw2\), but received no/],
    ['a dead port and UDP', { moved: () => '-t', isTcp: false }, /to lan, but received no/],
    [
      'a dead port, while the server retransmits to the origin',
      { moved: () => 'tor' },
      /to wan .* received no/,
    ],
    [
      'a missing route for one session',
      { moved: (_, at) => (at === 0 ? 'd-' : 'tt') },
      /on lan, but did not forward/,
    ],
    [
      'one neighbor that ignores ARP',
      { moved: (_, at) => (at === 0 ? 'to' : 'tt') },
      /on wan .* virtual MAC/,
    ],
    ['only retransmissions in both directions', { moved: () => 'ttr' }, /stalled on fw2/],
    ['the same beside a UDP session', { moved: () => 'ttr', udpSessions: 1 }, /stalled on fw2/],
    [
      'unanswered new connections',
      { moved: () => 't-r', sessions: 1, isService: true },
      /on wan .* gratuitous ARP/,
    ],
    ['a target that receives nothing', { moved: () => '--' }, /on lan and wan stalled/],
    [
      'a last request without an answer',
      { moved: (ms) => (ms < 500 ? 't-r' : '--') },
      /sessions on wan .* stalled/,
    ],
  ])('fails and returns at once with %s', async (_, story, message) => {
    const traffic = await judge(story);
    expect(traffic).toMatchObject({ result: 'failed', mustReturn: true });
    expect(traffic.message).toMatch(message);
    expect(traffic.stayMs).toBeLessThanOrEqual(2_250);
  });

  it.each<[string, Story]>([
    ['the only server dies', { moved: () => 't-r', returned: 'o-r', deadHost: 'server' }],
    ['the only client dies', { moved: () => '--', returned: '--', deadHost: 'client' }],
    [
      'a client stops opening connections',
      { moved: () => '--', returned: '--', sessions: 1, isService: true },
    ],
    ['the server resets its sessions', { moved: (ms) => (ms < 300 ? '-tc' : '--') }],
    [
      'the only session loses four packets',
      { moved: (ms) => (ms <= 1_000 ? 't-r' : '--'), sessions: 1 },
    ],
    ['the target drops a single packet', { moved: (ms) => (ms < 300 ? 'd-' : '--'), sessions: 1 }],
  ])('does not return if %s', async (_, story) => {
    expect(await judge(story)).toMatchObject({ result: 'untested', mustReturn: false });
  });

  it('fails when the time for a lease is over', async () => {
    const traffic = await judge({ moved: () => 'd-r', arrivalMs: 30_000 });
    expect(traffic).toMatchObject({ result: 'failed', mustReturn: true });
    expect(traffic.stayMs).toBeLessThan(32_000);
  });

  it('finds traffic that stays behind and pauses, although the target does not count', async () => {
    const moved = (ms: number): Packets => (ms > 1_750 && ms < 3_000 ? '--' : 'to');
    expect(await judge({ moved, targetAnswersMs: -Infinity })).toMatchObject({
      result: 'failed',
      message: expect.stringMatching(/on wan .* virtual MAC/),
    });
  });

  it('fails if a notify script leaves one network behind', async () => {
    expect(await judge({ moved: () => 'to', mover: 'scripts' })).toMatchObject({
      result: 'failed',
      message: expect.stringMatching(/on wan .* notify script/),
    });
  });

  it('fails if a hook leaves one network behind', async () => {
    expect(await judge({ moved: () => 'to', mover: 'hook' })).toMatchObject({
      result: 'failed',
      message: expect.stringMatching(/on wan .* the failover hook/),
    });
  });

  it.each<[string, Story, RegExp]>([
    ['all sessions close', { moved: () => '--', returned: '--' }, /no traffic to judge by/],
    [
      'one session pauses until the return',
      { moved: () => '--', sessions: 1 },
      /no traffic to judge by/,
    ],
    ['routers keep their paths', { moved: () => 'oo', mover: 'free' }, /kept sending it to fw1/],
    [
      'the target never counts',
      { moved: () => 'tt', targetAnswersMs: -Infinity },
      /fw2 could not count/,
    ],
    [
      'the target stops answering',
      { moved: () => 'tt', targetAnswersMs: 250 },
      /fw2 could not count/,
    ],
    ['the target loses the VIPs', { moved: () => 'oo', targetKeepsMs: 500 }, /left fw2 before/],
  ])('is untested if %s', async (_, story, message) => {
    expect(await judge(story)).toMatchObject({
      result: 'untested',
      message: expect.stringMatching(message),
    });
  });
});
