import { RefusalError } from '../src/base/errors.ts';
import type { MemberChange } from '../src/base/ports.ts';
import { Machine } from './machine.ts';
import type { Site } from './site.ts';
import { addressOf } from './site-plan.ts';

const requestMsMax = 30_000;

/** An operator's request to a daemon, which may refuse it or die. @returns whether it was done */
export async function request(
  { daemon, world, id }: Machine,
  what: string,
  send: (admin: NonNullable<Machine['daemon']>['admin']) => Promise<unknown>,
): Promise<boolean> {
  if (!daemon?.consensus || !daemon.process.isRunning) return false;
  let isDone: boolean | null = null;
  const onError = (error: Error): void => {
    if (!(error instanceof RefusalError)) world.fail(error);
    world.trace?.(id, `${what} is refused: ${error.message}`);
    isDone = false;
  };
  send(daemon.admin).then(() => {
    isDone = true;
  }, onError);
  await world.until(() => isDone !== null || !daemon.process.isAlive, requestMsMax);
  if (isDone) world.trace?.(id, `${what} is done`);
  return isDone ?? false;
}

/** Asks the leader until the change is made. */
async function changeMembers({ machines, world }: Site, change: MemberChange): Promise<void> {
  const what = `members ${change.kind} ${change.id}`;
  for (const deadlineMs = world.nowMs + 2 * requestMsMax; world.nowMs < deadlineMs; ) {
    const leader = machines.find(({ daemon }) => daemon?.consensus?.status().role === 'leader');
    if (leader && (await request(leader, what, (admin) => admin.changeMembers(change)))) return;
    await world.sleep(200);
    const members = leader?.daemon?.consensus?.status().members;
    const role = members?.find(({ id }) => id === change.id)?.role;
    const isMade = {
      add: role !== undefined,
      remove: role === undefined,
      promote: role === 'follower',
    };
    if (members !== undefined && isMade[change.kind]) return;
  }
  world.fail(`recovery: ${what} is never done`);
}

async function join(machine: Machine, site: Site): Promise<void> {
  const { id } = machine;
  await changeMembers(site, { kind: 'add', id, address: `${addressOf(id)}:7650` });
  machine.boot();
  await changeMembers(site, { kind: 'promote', id });
}

/** The data directory is lost. The operator removes the member and adds it again. */
export async function replaceMember(machine: Machine, site: Site, ms: number): Promise<void> {
  machine.killDaemon();
  await site.world.sleep(ms / 2);
  const [partner, third] = site.machines.filter((it) => it !== machine);
  const change = { kind: 'remove', id: machine.id, force: third === undefined } as const;
  if (change.force) {
    await site.world.sleep(1_000);
    site.world.coverage.add('declared gone');
    const remove = (): Promise<boolean> =>
      request(partner!, 'members remove --force', (admin) => admin.changeMembers(change));
    if (!(await remove())) {
      // The refusal asks for this while the machine has the VIPs.
      machine.stopKeepalived();
      if (!(await remove())) site.world.fail('recovery: members remove --force is refused');
    }
  } else await changeMembers(site, change);
  machine.disk = machine.newDisk(true);
  await join(machine, site);
}

export function transfer(target: Machine, site: Site): Promise<boolean> {
  const asked = site.world.random.pick(site.machines);
  return request(asked, `transfer ${target.id}`, (admin) => admin.transfer(target.id));
}

export function drain(machine: Machine): Promise<boolean> {
  return request(machine, 'drain', (admin) => admin.drain());
}

export function undrain(machine: Machine): Promise<boolean> {
  return request(machine, 'undrain', (admin) => admin.undrain());
}

/** What operators do to a healthy cluster. */
export const operations = {
  transfer: async (machine: Machine, site: Site): Promise<void> => {
    await transfer(machine, site);
  },
  drain: async (machine: Machine, { world }: Site, ms: number): Promise<void> => {
    await drain(machine);
    await world.sleep(ms / 2);
    while (machine.daemon?.process.isRunning === false) await world.sleep(100);
    await undrain(machine);
  },
  'add-member': async (_: Machine, site: Site): Promise<void> => {
    const machine = new Machine(`fw${site.firewalls.length + 1}`, true, site);
    site.machines.push(machine);
    await join(machine, site);
  },
};
