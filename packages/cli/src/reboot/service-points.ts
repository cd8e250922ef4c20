import type { NodeStatus } from '@raftwall/admin-api/client';
import { forecastBoot, type Host } from '@raftwall/daemon/host-checks';
import { type Point, point } from './report.ts';

/**
 * Whether the member's services will start again.
 *
 * @param host null if the member may be another machine.
 */
export async function servicePoints(status: NodeStatus, host: Host | null): Promise<Point[]> {
  if (host === null) {
    const text = `The services cannot be checked through --url. Run \`raftwall doctor\` on ${status.node}.`;
    return [point('check', text)];
  }
  const setup = {
    isWitness: status.witness,
    isTrial: status.trial === true,
    hasVrrp: status.vrrp !== null,
    hasRouting: Boolean(status.routing),
  };
  const { starting, failures, doubts } = await forecastBoot(setup, host);
  return [
    ...(starting.length > 0
      ? [point('ok', `These services start at boot: ${starting.join(', ')}.`)]
      : []),
    ...doubts.map((text) => point('check', text)),
    ...failures.map(({ found, remedy }) => point('stop', `${found}. Run \`${remedy}\`.`)),
  ];
}
