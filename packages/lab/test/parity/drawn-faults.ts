import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, type Firewall, waitFor } from '../../src/index.ts';
import { cutPower } from '../restore/blackout.ts';

/** The firewalls in their roles at the start of a step. */
export interface Stage {
  readonly cluster: Cluster;
  readonly master: Firewall;
  readonly standbys: Firewall[];
  boot(firewall: Firewall): Promise<unknown>;
}

type Step = (stage: Stage) => Promise<unknown>;

/** A crash within this time may undo a ban or a delete. */
const SAVED_MS = 1_000;

async function startDaemon(firewall: Firewall): Promise<void> {
  firewall.startRaftwall();
  await waitFor(`${firewall.id} is up`, () => firewall.raftwall.status());
}

function setMemberLinks({ cluster, standbys }: Stage, state: 'up' | 'down'): Promise<unknown> {
  return Promise.all(standbys.map((it) => cluster.topology.setLink(it.index, 'members', state)));
}

export const move: Step = ({ master, standbys }) =>
  master.raftwall.command(['transfer', standbys[0].id]);

/** Each follows the operator's commands. */
const faults: Record<string, Step> = {
  nothing: async () => {},
  'a move': move,
  'a restart': async ({ master }) => {
    await master.stopDaemon();
    await startDaemon(master);
  },
  'a crash of the daemon': async ({ master }) => {
    await sleep(SAVED_MS);
    await master.killDaemon();
    await startDaemon(master);
  },
  'a reboot': async ({ master, boot }) => {
    await master.stopDaemon();
    await master.powerLoss();
    await boot(master);
  },
  'a power cut': async ({ cluster, master, boot }) => {
    await sleep(SAVED_MS);
    await cutPower(cluster);
    await boot(master);
  },
  'the loss of the MASTER': ({ master }) => sleep(SAVED_MS).then(() => master.powerLoss()),
  'the loss of a standby': ({ standbys }) => standbys[0].powerLoss(),
};

const restarts = ['a crash of the daemon', 'a restart'];
const boots = ['a reboot', 'a power cut'];

/** The operator acts in one of these. Its faults let no firewall take over that has had no contact since. */
const situations: { name: string; begin?: Step; end?: Step; faults: string[] }[] = [
  {
    name: 'all is well',
    faults: [...restarts, 'a move', 'the loss of a standby', ...boots, 'the loss of the MASTER'],
  },
  {
    name: 'the standbys are off',
    begin: ({ standbys }) => Promise.all(standbys.map((it) => it.powerLoss())),
    faults: [...restarts, ...boots],
  },
  {
    name: "the standbys' daemons are stopped",
    begin: ({ standbys }) => Promise.all(standbys.map((it) => it.stopDaemon())),
    end: ({ standbys }) => Promise.all(standbys.map(startDaemon)),
    faults: ['nothing', ...restarts],
  },
  {
    name: 'the MASTER has died',
    begin: ({ master }) => master.powerLoss(),
    faults: [...restarts, ...boots],
  },
  {
    name: 'the member links are down',
    begin: (stage) => setMemberLinks(stage, 'down'),
    end: (stage) => setMemberLinks(stage, 'up'),
    faults: ['nothing', ...restarts],
  },
];

/** The situations and their faults take turns, so that no pair repeats within five clusters. */
export function drawFault(turn: number) {
  const { name, begin, end, faults: names } = situations[turn % situations.length];
  const fault = names[Math.floor(turn / situations.length) % names.length];
  return { title: `${name}, then ${fault}`, begin, strike: faults[fault], end };
}
