import { describe, expect, it } from 'vitest';
import { noFindings } from '../../src/moves/judge/rule.ts';
import { noCounts } from '../../src/moves/judge/session-history.ts';
import { SessionWatch } from '../../src/moves/judge/session-watch.ts';

/** Where the packets of the client and of the server pass: the origin, the target, dropped by the target, or none. `r`: they only retransmit. `c`: it is closed. */
type Packets = `${'o' | 't' | 'd' | '-'}${'o' | 't' | 'd' | '-'}${'r' | 'c' | ''}`;

interface Story {
  /** By the time since the move. */
  readonly moved: (ms: number, session: number, announcedAtMs: number) => Packets;
  readonly returned?: (session: number) => Packets;
  readonly sessions?: number;
  /** The sessions are spread over so many clients and as many servers. */
  readonly hosts?: number;
  readonly isTcp?: boolean;
  /** So many of the sessions, the first, are UDP anyway. */
  readonly udpSessions?: number;
  /** So many, the first, have large packets. */
  readonly largeSessions?: number;
  readonly mover?: string;
  readonly hookMs?: number;
  readonly targetAnswersMs?: number;
  readonly targetKeepsMs?: number;
  readonly pathFailure?: string;
  readonly arrivalMs?: number;
  readonly earlierArrivalMs?: number;
  readonly waitMs?: number;
  readonly isService?: true;
}

/** One try. */
async function tryMove(story: Story, findings = noFindings) {
  const { sessions = 10, hosts = 1, isTcp = true, mover = 'vrrp', hookMs = 0, waitMs } = story;
  const { targetAnswersMs = Infinity, targetKeepsMs = Infinity, returned = () => 'oo' } = story;
  const each = (make) => Array.from({ length: sessions }, (_, at) => make(at));
  const hasTcp = (at: number) => isTcp && at >= (story.udpSessions ?? 0);
  const counts = { origin: each(noCounts), target: each(noCounts) };
  let [nowMs, announcedAtMs] = [-1_500, -Infinity];
  let packetsOf = (at: number) => (nowMs <= 0 ? 'oo' : story.moved(nowMs, at, announcedAtMs));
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
  const liveSession = (at: number) => {
    const size = at < (story.largeSessions ?? 0) ? ' with large packets' : '';
    const kind = `${hasTcp(at) ? 'TCP' : 'UDP'} sessions${size}`;
    return {
      family: 'ipv4',
      isTcp: hasTcp(at),
      group: kind,
      kind,
      interfaces: ['lan', 'wan'],
      hosts: ['client', 'server'].map((it) => ({ address: `${it} ${at % hosts}` })),
      isService: story.isService,
    };
  };
  const scene = { origin: 'fw1', target: 'fw2', mover };
  const watch = new SessionWatch(
    each(liveSession),
    { scene, findings, waitMs, takeoverMs: 1_100 },
    {
      read: async (firewall, announces) => {
        if (firewall === 'origin') return { counts: counts.origin, isArriving: false };
        if (nowMs > targetAnswersMs) throw new Error('it did not answer');
        if (announces) announcedAtMs = nowMs;
        const isArriving = nowMs < (story.arrivalMs ?? -Infinity);
        return { counts: counts.target, isArriving, arrivalMs: story.earlierArrivalMs };
      },
      whereabouts: () => {
        if (nowMs < 0) return 'pending';
        return nowMs > targetKeepsMs ? 'over' : 'moved';
      },
      pathFailure: () => story.pathFailure,
      isHookRunning: () => nowMs < hookMs,
      nowMs: () => nowMs,
      sleep: async (ms) => {
        nowMs += ms;
        for (const at of counts.origin.keys())
          for (const side of [0, 1]) send(at, side, packetsOf(at));
      },
    },
  );
  await watch.takeBaseline();
  await watch.untilMoved();
  const stay = await watch.judge();
  const stayMs = nowMs;
  packetsOf = returned;
  const returns = stay.stops !== 'nothing';
  const conclusion = returns ? await watch.afterReturn(true) : stay.conclusion;
  return { ...conclusion, ...conclusion.traffic, returns, stayMs, ifItStays: stay.conclusion };
}

/** With a second try of the same story, if the rule asks for one. */
async function judge(story: Story) {
  const first = await tryMove(story);
  if (!first.nextTry) return { ...first, tries: 1 };
  return { ...(await tryMove(story, first.nextTry)), tries: 2 };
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
      expect(await judge({ moved })).toMatchObject({ result: 'failed', returns: true });
    },
  );

  it.each<[string, Story]>([
    ['busy TCP sessions', { moved: () => 'tt' }],
    ['UDP sessions', { moved: () => 'tt', isTcp: false }],
    [
      'sessions of which most close',
      { moved: (ms, at) => (at === 0 ? 'tt' : ms < 300 ? 'ttc' : '--') },
    ],
    ['one server that goes down', { moved: (_, at) => (at % 3 === 0 ? 't-r' : 'tt'), hosts: 3 }],
    [
      'one host with many sessions that goes down',
      { moved: (_, at) => (at % 3 === 0 ? '--' : 'tt'), hosts: 3, sessions: 30 },
    ],
    ['a router that follows after a second', { moved: (ms) => (ms < 1_500 ? 'to' : 'tt') }],
    [
      'M10: a neighbor that misses the broadcasts of two seconds',
      { moved: (_ms, _at, announcedAtMs) => (announcedAtMs > 2_000 ? 'tt' : 'ot') },
    ],
    [
      'one of several clients that ignores ARP',
      { moved: (_, at) => (at % 3 === 0 ? 'ot' : 'tt'), hosts: 3 },
    ],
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
      { moved: (ms) => (ms < 6_000 ? 't-r' : 'tt'), mover: 'hook', hookMs: 5_000 },
    ],
    [
      'a lease that takes 12 s, and --wait',
      { moved: (ms) => (ms < 12_000 ? 'd-r' : 'tt'), arrivalMs: 12_500, waitMs: 20_000 },
    ],
    [
      'a lease that has taken 12 s before, after which one session retransmits much later',
      {
        moved: (ms, at) => (ms < 12_000 ? 'd-r' : at > 0 ? 'tt' : '--'),
        arrivalMs: 12_500,
        earlierArrivalMs: 12_000,
      },
    ],
  ])('passes at once with %s', async (_, story) => {
    expect(await judge(story)).toMatchObject({ result: 'passed', tries: 1, returns: false });
  });

  it.each<[string, Story, RegExp]>([
    ['a dead port', { moved: () => 't-r', sessions: 1 }, /to wan \(eno1 on fw2\), but received no/],
    ['M2: a dead port and UDP', { moved: () => '-t', isTcp: false }, /to lan, but received no/],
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
    ['M1: only retransmissions in both directions', { moved: () => 'ttr' }, /stalled on fw2/],
    ['the same beside a UDP session', { moved: () => 'ttr', udpSessions: 1 }, /stalled on fw2/],
    [
      'M4: downloads that hang beside small sessions',
      { moved: (_, at) => (at < 2 ? '-tr' : 'tt'), largeSessions: 2 },
      /TCP sessions with large packets to lan.*MTU/,
    ],
    [
      'unanswered new connections',
      { moved: () => 't-r', sessions: 1, isService: true },
      /to wan .* gratuitous ARP/,
    ],
    ['a target that receives nothing', { moved: () => '--' }, /on lan and wan stalled/],
    ['a last request without an answer', { moved: (ms) => (ms < 500 ? 't-r' : '--') }, /to wan/],
  ])('returns at once, and fails in the second try, with %s', async (_, story, message) => {
    const traffic = await judge(story);
    expect(traffic).toMatchObject({ result: 'failed', returns: true, tries: 2 });
    expect(traffic.message).toMatch(message);
    expect(traffic.stayMs).toBeLessThanOrEqual(2_250);
  });

  it('needs no second try if several hosts stop and resume', async () => {
    const traffic = await judge({ moved: () => 't-r', hosts: 3 });
    expect(traffic).toMatchObject({ result: 'failed', tries: 1, blame: 'most' });
  });

  it('blames the target only for some traffic if most goes on', async () => {
    const story = { moved: (_, at) => (at < 2 ? 't-' : 'tt'), udpSessions: 2 };
    expect(await judge(story)).toMatchObject({ result: 'failed', blame: 'some' });
  });

  it('takes a host that has paused in the first try only for chance', async () => {
    const first = await tryMove({ moved: () => '--', sessions: 1 });
    expect(first).toMatchObject({ result: 'untested', blame: 'none', returns: true });
    const second = await tryMove({ moved: () => 'tt', sessions: 1 }, first.nextTry);
    expect(second).toMatchObject({ result: 'passed', returns: false });
  });

  it('M11: moves again, without a suspect, if one client is banned on both firewalls', async () => {
    const moved = (_, at) => (at === 0 ? 'd-' : 'tt');
    const returned = (at) => (at === 0 ? '--' : 'oo');
    const first = await tryMove({ moved, returned, udpSessions: 1, hosts: 3 });
    expect(first).toMatchObject({ blame: 'none', nextTry: { suspects: [] } });
  });

  it('does not return again for one host of a group that has worked in an earlier try', async () => {
    const story = { moved: (_, at) => (at === 0 ? '--' : 'tt'), udpSessions: 1 };
    const traffic = await tryMove(story, { suspects: [], cleared: ['UDP sessions'] });
    expect(traffic).toMatchObject({ result: 'passed', returns: false });
  });

  it.each<[string, Story, string]>([
    ['the only server dies', { moved: () => 't-r', returned: () => 'o-r' }, 'none'],
    ['the only client dies', { moved: () => '--', returned: () => '--' }, 'none'],
    [
      'M6: the target resets',
      { moved: (ms) => (ms < 300 ? 'd-' : '--'), returned: () => '--' },
      'most',
    ],
  ])('fails without another try if %s', async (_, story, blame) => {
    expect(await judge(story)).toMatchObject({ result: 'failed', tries: 1, blame });
  });

  it.each<[string, Story]>([
    ['a client stops opening connections', { moved: () => '--', sessions: 1, isService: true }],
    ['the server resets its sessions', { moved: (ms) => (ms < 300 ? '-tc' : '--') }],
  ])('does not return if %s', async (_, story) => {
    expect(await judge(story)).toMatchObject({ result: 'untested', returns: false });
  });

  it.each<[string, Partial<Story>]>([
    ['a route that never comes', { arrivalMs: 60_000 }],
    ['a hook that hangs', { mover: 'hook', hookMs: 60_000 }],
    ['a notify script that fails', { mover: 'scripts' }],
  ])('M9: has the traffic back within 8 s after %s, and names --wait', async (_, story) => {
    const traffic = await judge({ moved: () => 'd-r', ...story });
    expect(traffic).toMatchObject({ result: 'failed', message: expect.stringContaining('--wait') });
    expect(traffic.stayMs + 1_100).toBeLessThan(8_000);
  });

  it.each([
    ['vrrp', /on wan .* virtual MAC/],
    ['scripts', /on wan .* notify script/],
    ['hook', /on wan .* the failover hook/],
  ])('fails if a router keeps sending to the origin: %s', async (mover, message) => {
    const traffic = await judge({ moved: () => 'to', mover });
    expect(traffic).toMatchObject({ result: 'failed', message: expect.stringMatching(message) });
  });

  it.each<[string, Story, string]>([
    ['most traffic stops', { moved: () => 't-r' }, 'failed'],
    ['one host stops', { moved: (_, at) => (at === 0 ? '--' : 'tt'), udpSessions: 1 }, 'untested'],
  ])('that is forced to stay, and of which %s', async (_, story, result) => {
    expect((await tryMove(story)).ifItStays.traffic.result).toBe(result);
  });

  it.each<[string, Story, RegExp]>([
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
