import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cluster, Disk, type OpeningsReport, Traffic } from '@raftwall/lab';
import { type FigureRow, reportFigures } from '../report/figures.ts';
import { machineFacts } from '../report/machine.ts';
import { median } from '../report/statistics.ts';
import { ConntrackdDaemon } from './conntrackd-daemon.ts';
import { prefer } from './raftwall-side.ts';

/** `stalled` is `async` with disks that stall. */
const allSides = ['conntrackd', 'async', 'stalled', 'sync'] as const;
type SideName = (typeof allSides)[number];

interface Load {
  readonly perSecond: number;
  /** From the takeover until the connections are probed. */
  readonly idleSeconds: number;
}

interface Crash extends OpeningsReport {
  /** Flows in mode `sync` that the active node had counted as unprotected shortly before. */
  readonly unprotected: number;
}

/** A lab whose active firewall has failed, and whose connections are idle until `dueMs`. */
interface Crashed {
  readonly side: SideName;
  readonly dueMs: number;
  readonly probe: () => Promise<Crash>;
  readonly remove: () => void;
}

/** About the time from a new lab to its takeover. */
const runMs = 20_000;
const warmUpRounds = 3;
const openingMs = 1_750;
const stallMs = 1_000;

/** The active firewall loses power while real TCP connections open: how many of those that the client saw established are dead. */
export async function benchCrash(args: readonly string[]): Promise<void> {
  const { runs, sides, ...load } = parse(args);
  const machine = machineFacts(tmpdir());
  const order = Array.from({ length: runs }, (_, run) =>
    sides.map((_, turn) => sides[(turn + run) % sides.length]!),
  );
  const crashes = await measureAll(order.flat(), load);
  const notes = [
    `${load.perSecond.toLocaleString('en')} TCP connections a second open through SNAT and stay idle. After ${openingMs / 1000} s the active firewall loses power. ${1 + load.idleSeconds} s after the takeover each one sends a byte; it is dead if no echo comes.`,
    `In turns, each in a new lab with keepalived and after ${warmUpRounds} rounds of the same load: conntrackd FT-FW with DisableExternalCache on two firewalls, and raftwall on three.`,
    `\`stalled\` is \`async\` with all data directories and track files frozen (fsfreeze) for the last ${stallMs / 1000} s.`,
    'Client, server and all firewalls share the cores and one disk. Connect time is measured by the client, so it includes its wait for a core.',
  ];
  if (1_000 * load.idleSeconds > runMs) {
    notes.push('While the connections of one run are idle, the next runs begin in their own labs.');
  }
  reportFigures({
    name: sides.length === allSides.length ? 'crash' : ['crash', ...sides].join('-'),
    title: 'A crash amid new connections',
    machine,
    rows: rowsOf(crashes).filter(({ values }) => values.length > 0),
    notes,
  });
}

function parse(args: readonly string[]): Load & { runs: number; sides: readonly SideName[] } {
  const { values } = parseArgs({
    args: [...args],
    options: {
      runs: { type: 'string', default: '5' },
      rate: { type: 'string', default: '3000' },
      idle: { type: 'string', default: '0' },
      side: { type: 'string', multiple: true, default: [...allSides] },
    },
  });
  const { side, ...numbers } = values;
  const sides = allSides.filter((name) => side.includes(name));
  if (sides.length < side.length || !Object.values(numbers).every((it) => /^\d{1,5}$/.test(it))) {
    throw new Error(
      `usage: npm run bench -w bench -- crash [--runs 5] [--rate 3000] [--idle SECONDS] [--side ${allSides.join('|')}]...`,
    );
  }
  return {
    sides,
    runs: Number(values.runs),
    perSecond: Number(values.rate),
    idleSeconds: Number(values.idle),
  };
}

/** Only one lab has traffic at a time. */
async function measureAll(
  order: readonly SideName[],
  load: Load,
): Promise<Record<SideName, Crash[]>> {
  const crashes: Record<SideName, Crash[]> = { conntrackd: [], async: [], stalled: [], sync: [] };
  const idle: Crashed[] = [];
  const probeDue = async (withinMs: number): Promise<void> => {
    while (idle[0] !== undefined && idle[0].dueMs < performance.now() + withinMs) {
      const { side, dueMs, probe } = idle[0];
      await sleep(Math.max(0, dueMs - performance.now()));
      const runs = crashes[side].push(await probe());
      console.error(`${side}, run ${runs}: ${JSON.stringify(crashes[side].at(-1))}`);
      idle.shift()?.remove();
    }
  };
  try {
    for (const side of order) {
      idle.push(await crash(side, load));
      await probeDue(runMs);
    }
    await probeDue(Number.POSITIVE_INFINITY);
    return crashes;
  } finally {
    for (const { remove } of idle) remove();
  }
}

async function crash(side: SideName, { perSecond, idleSeconds }: Load): Promise<Crashed> {
  const cluster = await Cluster.create(
    side === 'conntrackd'
      ? { firewalls: 2, replication: false, sysctls: { 'net.netfilter.nf_conntrack_events': 1 } }
      : { replicationModes: { default: side === 'sync' ? 'sync' : 'async' } },
  );
  try {
    const disks = side === 'stalled' ? await Disk.mountAll(cluster) : [];
    await (side === 'conntrackd' ? startConntrackd(cluster) : startRaftwall(cluster));
    const { hostA: a, hostB: b } = cluster.topology;
    const active = cluster.holder!;
    const traffic = await Traffic.open({ a, b }, { sessions: 0 });
    for (let round = 0; round < warmUpRounds; round += 1) {
      await traffic.openIdle(perSecond);
      await sleep(openingMs);
      await traffic.probe();
      await sleep(500);
    }
    const before = await countUnprotected(cluster, side);
    await traffic.openIdle(perSecond);
    await sleep(openingMs - stallMs);
    await Promise.all(disks.map((disk) => disk.stall()));
    await sleep(stallMs);
    const unprotected = (await countUnprotected(cluster, side)) - before;
    await active.powerLoss();
    await Promise.all([traffic.stopOpening(), ...disks.map((disk) => disk.resume())]);
    await cluster.waitTakeover(active);
    return {
      side,
      dueMs: performance.now() + 1_000 * (1 + idleSeconds),
      probe: async () => ({ ...(await traffic.probe()), unprotected }),
      remove: () => cluster.remove(),
    };
  } catch (error) {
    cluster.remove();
    throw error;
  }
}

async function startRaftwall(cluster: Cluster): Promise<void> {
  await cluster.start();
  for (const { raftwall } of cluster.firewalls) prefer(raftwall.pid);
}

async function startConntrackd(cluster: Cluster): Promise<void> {
  for (const firewall of cluster.firewalls) await ConntrackdDaemon.ofPair(firewall);
  await cluster.start();
}

async function countUnprotected({ holder }: Cluster, side: SideName): Promise<number> {
  if (side !== 'sync') return 0;
  const { sync } = await holder!.raftwall.status();
  return Object.values(sync!.unprotected).reduce((sum, flows) => sum + flows);
}

function rowsOf(crashes: Readonly<Record<SideName, readonly Crash[]>>): readonly FigureRow[] {
  const row = (
    side: SideName,
    what: string,
    unit: string,
    read: (it: Crash) => number,
  ): FigureRow => ({
    what: `${side}: ${what}`,
    unit,
    values: crashes[side].map(read),
  });
  const dead = (side: SideName): FigureRow => row(side, 'dead', 'connections', (it) => it.dead);
  const connect = (side: SideName, share: 'p50' | 'p99'): FigureRow =>
    row(side, `connect time, ${share}`, 'ms', (it) => it.connectMs[share]);
  return [
    dead('conntrackd'),
    { ...dead('async'), max: (median(dead('conntrackd').values) || 0) + 9 },
    { ...dead('stalled'), max: 30 },
    { ...dead('sync'), max: 0 },
    row('sync', 'unprotected', 'connections', (it) => it.unprotected),
    ...allSides.map((side) => row(side, 'established', 'connections', (it) => it.established)),
    ...(['conntrackd', 'async'] as const).flatMap((it) => [connect(it, 'p50'), connect(it, 'p99')]),
    { ...connect('sync', 'p50'), max: 3 },
    { ...connect('sync', 'p99'), max: 20 },
  ];
}
