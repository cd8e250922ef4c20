import { expect, it } from 'vitest';
import { ClusterState } from '../../src/cluster/log/cluster-state.ts';
import { CommandKind, decodeCommand, encodeCommand } from '../../src/cluster/log/command.ts';
import { noOwner, noSteering } from '../../src/cluster/log/steering-map.ts';
import { countOf } from '../../src/replication/steering/buckets.ts';
import { helloFrame, readAnswer, readHello } from '../../src/replication/steering/frames.ts';
import {
  effectiveOwners,
  Standing,
  wantedOwners,
  withMember,
} from '../../src/replication/steering/owners.ts';
import { Steering } from '../../src/replication/steering/steering.ts';
import { Ties } from '../../src/replication/steering/ties.ts';
import { steeringProblems } from '../../src/wiring/status/steering-report.ts';
import { ManualClock } from '../support/manual-clock.ts';

const { eligible, owner, spare, empty, faulty } = Standing;
const cookie = '0123456789abcdef';

/** @param standings by slot; null for a firewall that does not answer */
function viewOf(self, standings, rest = {}) {
  const all = standings.flatMap((standing, slot) =>
    standing === null ? [] : { slot, standing, isReady: standing === eligible },
  );
  const peers = all.filter(({ slot }) => slot !== self);
  return {
    self: all.find(({ slot }) => slot === self),
    peers,
    isLeaving: false,
    isReachable: true,
    connected: peers.map(({ slot }) => slot),
    ...rest,
  };
}

const four = wantedOwners([], viewOf(0, Array(4).fill(eligible)));
const shares = (owners) => [0, 1, 2, 3, 4].map((slot) => countOf(owners, slot));
const giversOf = (before, after) => new Set(before.filter((slot, at) => slot !== after[at]));

it('steering begins with equal shares, when every connected firewall steers and is ready', () => {
  expect(shares(four)).toEqual([30, 30, 30, 30, 0]);
  expect(wantedOwners([], viewOf(0, [eligible, empty]))).toEqual([]);
  expect(wantedOwners([], viewOf(0, [eligible], { connected: [noOwner] }))).toEqual([]);
});

it('a join moves buckets only to the new firewall, once it is ready and reachable', () => {
  const standings = Array(5).fill(eligible);
  const five = wantedOwners(four, viewOf(4, standings));
  expect([shares(five), giversOf(five, four)]).toEqual([Array(5).fill(24), new Set([4])]);
  expect(wantedOwners(four, viewOf(4, standings, { isReachable: false }))).toBe(four);
  expect(wantedOwners(four, viewOf(4, standings.with(4, empty)))).toBe(four);
});

it.each([null, faulty, empty])(
  "all firewalls move a failed one's buckets alike, and no others (%s)",
  (state) => {
    const standings = [eligible, eligible, eligible, state];
    const three = wantedOwners(four, viewOf(0, standings));
    expect([giversOf(four, three), countOf(three, 3)]).toEqual([new Set([3]), 0]);
    for (const slot of [0, 1, 2]) {
      expect(effectiveOwners(four, viewOf(slot, standings))).toEqual(three);
      expect(wantedOwners(three, viewOf(slot, standings))).toBe(three);
    }
    const two = effectiveOwners(four, viewOf(0, standings.with(2, null)));
    expect(giversOf(three, two)).toEqual(new Set([2]));
  },
);

it('a firewall without a daemon neither gives nor takes buckets, unless it is the last', () => {
  expect(shares(wantedOwners(four, viewOf(0, [eligible, owner, null, null])))).toEqual([
    90, 30, 0, 0, 0,
  ]);
  expect(shares(wantedOwners(four, viewOf(4, [eligible, owner, owner, owner, eligible])))).toEqual([
    15, 30, 30, 30, 15,
  ]);
  expect(countOf(effectiveOwners(four, viewOf(4, [null, owner, null, null, empty])), 1)).toBe(120);
});

it('a drain waits for a ready firewall', () => {
  const drained = (second) =>
    wantedOwners(four, viewOf(0, [spare, second, owner, owner], { isLeaving: true }));
  expect(drained(owner)).toBe(four);
  expect(shares(drained(eligible))).toEqual([0, 60, 30, 30, 0]);
});

it('a firewall without buckets does not take those of a member that only it cannot reach', () => {
  const view = viewOf(4, [null, eligible, eligible, eligible, eligible], {
    connected: [0, 1, 2, 3],
  });
  expect(wantedOwners(four, view)).toBe(four);
});

const fw1 = { id: 'fw1', boot: 0xffff_fffe, macs: ['02:00:00:00:00:01'] };
const map = { ...withMember(noSteering, fw1), cookie, revision: 1, owners: Array(120).fill(0) };

it('a firewall keeps its buckets through a restart of its daemon, and not through a boot', () => {
  expect(withMember(map, fw1)).toBe(map);
  const pair = withMember(map, { ...fw1, id: 'fw2' });
  expect(countOf(withMember(pair, { ...fw1, boot: 2 }).owners, noOwner)).toBe(120);
});

it('the map passes the log and a checkpoint, and the first proposal of a revision wins', () => {
  const state = new ClusterState();
  state.raiseFeatureLevel({ level: 3 });
  const logged = (it) => decodeCommand(encodeCommand({ kind: CommandKind.steering, map: it })).map;
  expect([map, { ...map, owners: four }].map((it) => state.steer(logged(it)).kind)).toEqual([
    'accepted',
    'refused',
  ]);
  const restored = new ClusterState();
  restored.replaceWith(ClusterState.decode(state.encode()));
  expect(restored.steering).toEqual(map);
  expect(() => logged(withMember(map, { ...fw1, macs: ['} flush ruleset'] }))).toThrow('malformed');
});

it('a hello that is cut short or has another cookie is ignored', () => {
  const hello = {
    standing: spare,
    gateways: 5,
    revision: 9,
    owners: four,
    hasVips: true,
    downLinks: [1, 39],
    tieSeconds: four.map((it) => 1_000 * it),
  };
  const frame = helloFrame(cookie, hello);
  expect([readHello(frame, cookie), readHello(frame, '0'.repeat(16))]).toEqual([hello, null]);
  for (const length of frame.keys()) {
    expect(
      readHello(frame.subarray(0, length), cookie) ?? readAnswer(frame.subarray(0, length)),
    ).toBeNull();
  }
});

it('the MASTER trades a bucket for the home bucket, but not with a second MASTER', () => {
  const view = viewOf(2, Array(4).fill(eligible));
  view.self.hasVips = true;
  const traded = wantedOwners(four, view);
  expect([traded[0], shares(traded)]).toEqual([2, shares(four)]);
  view.peers[0].hasVips = true;
  expect(wantedOwners(four, view)).toBe(four);
});

it('a tie spreads, and expires although two nodes repeat it to each other', () => {
  const [a, b] = [new Ties(), new Ties()];
  a.extend([0, 0, 30], 0);
  const owners = [];
  for (let nowMs = 0; nowMs < 32_000; nowMs += 100) {
    b.extend(a.secondsLeft(nowMs), nowMs + 100);
    a.extend(b.secondsLeft(nowMs), nowMs + 100);
    owners.push(b.applyTo(four, nowMs)[2]);
  }
  expect([owners[0], owners[290], owners.at(-1)]).toEqual([four[0], four[0], four[2]]);
});

it('the first steps of steering are a problem only if they last, and an error is one at once', async () => {
  const [clock, kernel] = [new ManualClock(), { links: [], error: null, poll: () => undefined }];
  const steering = new Steering(
    { node: 'fw1', kernelIncarnation: 'a' },
    { kernel, clock, state: new ClusterState() },
  );
  const codes = () => steeringProblems('fw1', steering).map(({ code }) => code);
  steering.start();
  Object.assign(steering, { connected: ['fw2'], fault: 'eth0 reaches no other firewall' });
  await clock.advance(2_000);
  expect(codes()).toEqual([]);
  kernel.error = 'nft is missing';
  expect(codes()).toEqual(['steering-failed']);
  kernel.error = null;
  await clock.advance(2_000);
  expect(codes()).toEqual(['steering-no-share', 'steering-incomplete']);
});
