import type { AdminClient, NodeStatus } from '@raftwall/admin-api/client';
import type { Host } from '@raftwall/daemon/host-checks';
import { absencePoints, problemPoints } from './cluster-points.ts';
import { point, type RebootReport, reportOf } from './report.ts';
import { rulesPoints } from './rules-points.ts';
import { servicePoints } from './service-points.ts';
import { trafficPoints } from './traffic-points.ts';

interface Dependencies {
  readonly client: Pick<AdminClient, 'status'>;
  /** null if the member may be another machine. */
  readonly host: Host | null;
  readonly pause: (ms: number) => Promise<void>;
}

/** The members report a move within a second. The packet rate needs two measurements of 2 s to reach zero. */
const settleMsMax = 6_000;
const pollMs = 100;

/** Whether a drained member can be rebooted now. It never throws, because the drain itself has succeeded. */
export async function checkReboot(dependencies: Dependencies): Promise<RebootReport> {
  try {
    const status = await settledStatus(dependencies);
    return reportOf(status.node, [
      ...trafficPoints(status),
      ...problemPoints(status),
      ...absencePoints(status),
      ...(await servicePoints(status, dependencies.host)),
      ...(await rulesPoints(dependencies.host)),
    ]);
  } catch (error) {
    const text = `The check for a reboot has failed: ${(error as Error).message}`;
    return reportOf('this firewall', [point('stop', text)]);
  }
}

async function settledStatus({ client, pause }: Dependencies): Promise<NodeStatus> {
  for (let waitedMs = 0; ; waitedMs += pollMs) {
    const status = await client.status();
    const isSettled =
      trafficPoints(status).every(({ result }) => result === 'ok') &&
      problemPoints(status).every(({ result }) => result !== 'stop');
    if (isSettled || waitedMs >= settleMsMax) return status;
    await pause(pollMs);
  }
}
