import type { Connection } from '../connection.ts';
import type { Machine } from '../machine.ts';
import type { Site } from '../site.ts';
import { lossWindowMs } from '../survival.ts';
import { Violation } from '../world.ts';

/** Less than the timeout of a UDP flow. */
const takeoverMsMax = 10_000;
/** The successor's resync could still delete an entry. */
const resyncMs = 500;

/** The connections that work now, and are older than the milliseconds that replication takes. */
export function coveredConnections(site: Site): Connection[] {
  const { clients, world, plan } = site;
  const untilMs = world.nowMs - lossWindowMs - (plan.eventStallMs ?? 0);
  return [...clients.open].filter((it) => it.dueAtMs <= untilMs && forwarderOf(it, site));
}

export function forwarderOf(connection: Connection, site: Site): Machine | undefined {
  return site
    .owners(connection.endpoint.group)
    .find(({ conntrack }) => conntrack.hasRuleset && connection.entryIn(conntrack));
}

/** The machine loses power, and does not return. @throws {Violation} If that costs a covered connection. */
export async function expectSurvival(site: Site, victim: Machine): Promise<void> {
  const { world, clients, plan } = site;
  const covered = coveredConnections(site);
  const lost = (): Connection | undefined => covered.find((it) => !forwarderOf(it, site));
  if (covered.some((it) => forwarderOf(it, site) === victim))
    world.coverage.add('sessions survived a power loss');
  clients.isPaused = true;
  world.trace?.(victim.id, 'FAULT power-loss after a safe verdict');
  victim.losePower();
  for (const waitMs of [0, resyncMs + plan.dumpMs]) {
    await world.sleep(waitMs);
    if (!(await world.until(() => lost() === undefined, takeoverMsMax)))
      throw new Violation(`safe verdict: the power loss of ${victim.id} costs ${lost()}`);
  }
}
