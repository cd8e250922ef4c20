import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { timelineClock } from '../../../src/timeline/clock-offset.ts';
import { ClusterTimeline } from '../../../src/timeline/cluster-timeline.ts';
import { EventSharing } from '../../../src/timeline/event-sharing.ts';
import { linkedCalls } from '../../support/linked-calls.ts';
import { newDirectory, openStore } from './stores.ts';

const ids = ['fw1', 'fw2'];
const all = { sinceMs: 0, untilMs: Number.MAX_SAFE_INTEGER, limit: 1_000 };
const soon = (read) => expect.poll(read, { interval: 10, timeout: 10_000 });

/** The members that have a store run, and reach each other. */
function run(...stores) {
  const sent: Uint8Array[] = [];
  const running = stores.map(({ node }) => node);
  const links = linkedCalls(running, { sent });
  const members = stores.map((store, at) => {
    const calls = links[at];
    const timeline = new ClusterTimeline({
      store,
      calls,
      members: () => ids,
      wallClockMs: Date.now,
    });
    const sharing = new EventSharing(store, calls);
    onTestFinished(() => sharing.stop());
    const messages = async () => (await timeline.read(all)).events.map((it) => it.message);
    return { sharing, messages };
  });
  for (const [at, { sharing }] of members.entries()) sharing.check(running.toSpliced(at, 1));
  const stop = () => members.map(({ sharing }) => sharing.stop());
  return { members, sent, stop, links };
}

const blank = (id: string, directory = newDirectory()) => openStore(directory, id);
const copied = (store) => store.copies().map((it) => it.message);

it('an event is shown once, and outlives its member and a restart of the other', async () => {
  const directory = newDirectory();
  const [fw1, fw2] = [await blank('fw1'), await blank('fw2', directory)];
  const { members, stop } = run(fw1, fw2);
  fw1.add({ kind: 'rules', message: 'a' });
  await soon(() => copied(fw2)).toEqual(['a']);
  expect(await members[1].messages()).toEqual(['a']);
  stop();
  await fw2.close();
  expect(await run(await blank('fw2', directory)).members[0].messages()).toEqual(['a']);
});

it('the timeline outlives the replacement of both members', async () => {
  const [fw1, fw2] = [await blank('fw1'), await blank('fw2')];
  fw1.add({ kind: 'rules', message: 'a', atMs: Date.now() - 2 });
  fw2.add({ kind: 'drain', message: 'b' });
  const first = run(fw1, fw2);
  await soon(() => copied(fw2)).toEqual(['a']);
  first.stop();
  const [new1, new2] = [await blank('fw1'), await blank('fw2')];
  const second = run(new1, fw2);
  await soon(() => copied(new1)).toHaveLength(2);
  second.stop();
  run(new1, new2);
  await soon(() => copied(new2)).toHaveLength(2);
  expect(await run(new2).members[0].messages()).toEqual(['a', 'b']);
});

it('a member that is replaced before it counts as unreachable gets the events too', async () => {
  const [fw1, fw2, new2] = [await blank('fw1'), await blank('fw2'), await blank('fw2')];
  fw1.add({ kind: 'rules', message: 'a' });
  const { members, links } = run(fw1, fw2);
  await soon(() => copied(fw2)).toEqual(['a']);
  await sleep(20);
  members[1].sharing.stop();
  new2.add({ kind: 'start', message: 'started' });
  const sharing = new EventSharing(new2, links[1]);
  onTestFinished(() => sharing.stop());
  sharing.check(['fw1']);
  await soon(() => {
    members[0].sharing.check(['fw2']);
    return copied(new2);
  }).toEqual(['a']);
});

it('an older version of a copy does not displace a newer one', async () => {
  const [fw1, fw2] = [await blank('fw1'), await blank('fw2')];
  const versions = ['a', 'b'].map((message) => fw1.add({ kind: 'rules', id: '1', message }));
  for (const it of [...versions, versions[0]]) fw2.keepCopy(fw1.copyFor(it, 0));
  expect(copied(fw2)).toEqual(['b']);
});

it('the open problem of a lost member does not swallow a later one', async () => {
  const [fw1, fw2] = [await blank('fw1'), await blank('fw2')];
  const problem = { kind: 'problem', topic: 'rules-differ', message: 'They differ.' };
  fw2.keepCopy(fw1.copyFor(fw1.add({ ...problem, atMs: Date.now() - 30_000 }), 0));
  fw2.add(problem);
  expect(await run(fw2).members[0].messages()).toEqual([
    'They differ. Still present at the last contact with fw1.',
    'They differ. Not resolved yet.',
  ]);
});

it('a failover does not keep the wrong time that the log has', async () => {
  const [fw1, fw2] = [await blank('fw1'), await blank('fw2')];
  const failover = { kind: 'failover', id: '1', node: 'fw1', message: 'Took over.' };
  fw2.add({ ...failover, isCopy: true, atMs: Date.now() + 3e10 });
  fw2.keepCopy(fw1.copyFor(fw1.add(failover), 0));
  const [calls] = linkedCalls(['fw2']);
  const timeline = new ClusterTimeline({
    store: fw2,
    calls,
    members: () => ids,
    wallClockMs: Date.now,
  });
  expect((await timeline.read({ ...all, sinceMs: Date.now() + 1_000 })).events).toEqual([]);
  expect((await timeline.read(all)).events).toHaveLength(1);
});

it('a new event overtakes a long history, the copies stay within their size, and then nothing is sent', async () => {
  const directory = newDirectory();
  const [fw1, fw2] = [await blank('fw1'), await blank('fw2', directory)];
  const flood = (store, node) => {
    for (let count = 0; count < 300; count += 1) {
      const event = { kind: 'rules', id: `${count}`, message: `${node} ${count} `.padEnd(600) };
      store.add({ ...event, atMs: Date.now() - 1_000 + count });
    }
  };
  const fw3 = await blank('fw3');
  flood(fw1, 'fw1');
  flood(fw3, 'fw3');
  for (const it of fw3.recent()) fw1.keepCopy(fw3.copyFor(it, 0));
  const keepCopy = vi.spyOn(fw2, 'keepCopy');
  const { sent } = run(fw1, fw2);
  fw1.add({ kind: 'stop', message: 'new' });
  await soon(() => keepCopy.mock.calls.length).toBe(fw1.recent().length + fw1.copies().length);
  expect(keepCopy.mock.calls.findIndex(([it]) => it.message === 'new')).toBeLessThan(100);
  await fw2.flush();
  expect(statSync(`${directory}/rules.others.log`).size).toBeLessThanOrEqual(256 * 1024);
  expect(copied(fw2).filter((it) => it.includes(' 299 '))).toHaveLength(2);
  const count = sent.length;
  await sleep(250);
  expect(sent).toHaveLength(count);
});

it('a member that takes no copies is asked seldom, and gets them once it does', async () => {
  const [fw1, fw2] = [await blank('fw1'), await blank('fw2')];
  const sent: Uint8Array[] = [];
  const calls = linkedCalls(ids, { sent });
  calls[1].serve(timelineClock, Date.now);
  const sharing = new EventSharing(fw1, calls[0]);
  onTestFinished(() => sharing.stop());
  fw1.add({ kind: 'rules', message: 'a' });
  const startMs = performance.now();
  for (let count = 0; count < 20; count += 1, await sleep(10)) sharing.check(['fw2']);
  // An attempt has two requests and two answers.
  expect(sent.length / 4).toBeLessThanOrEqual(1 + (performance.now() - startMs) / 250);
  new EventSharing(fw2, calls[1]);
  await soon(() => {
    sharing.check(['fw2']);
    return copied(fw2);
  }).toEqual(['a']);
});
