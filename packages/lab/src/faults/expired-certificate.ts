import { setTimeout as sleep } from 'node:timers/promises';
import { LabError } from '../errors.ts';
import { waitFor } from '../wait.ts';
import type { Fault } from './fault.ts';

/** Its certificate is replaced by one that has expired, and its connections break; then it gets a good one, which it reads by itself. */
export const expiredCertificate: Fault = {
  name: 'expired-certificate',
  title: 'restarts with an expired certificate; it gets a valid one',
  cluster: { tls: true },
  isOwnPart: true,
  async inject({ cluster, victim, outageMs }) {
    const { authority } = cluster;
    if (authority === null) throw new LabError('LAB_COMMAND_FAILED', 'the members have no TLS');
    authority.issue(victim.id, 0);
    await victim.killDaemon();
    victim.startRaftwall();
    return async () => {
      await sleep(outageMs);
      const { quorum } = await waitFor(`raftwalld of ${victim.id} answers`, () =>
        victim.raftwall.status(),
      );
      if (quorum) throw new LabError('LAB_COMMAND_FAILED', 'an expired certificate was believed');
      authority.issue(victim.id);
    };
  },
};
