import { setTimeout as sleep } from 'node:timers/promises';
import type { Fault } from './fault.ts';

/** raftwalld crashes, and is started again after the outage. */
export const killedDaemon: Fault = {
  name: 'killed-daemon',
  title: 'the daemon is killed (SIGKILL) and stays down',
  isOwnPart: true,
  async inject({ victim, outageMs }) {
    await victim.killDaemon();
    return async () => {
      await sleep(outageMs);
      victim.startRaftwall();
    };
  },
  async control({ outageMs }, conntrackd) {
    await conntrackd.stop('SIGKILL');
    return () => sleep(outageMs);
  },
};
