import { setTimeout as sleep } from 'node:timers/promises';
import type { Fault } from './fault.ts';

/** raftwalld hangs while the kernel forwards and keepalived sends adverts. */
export const frozenDaemon: Fault = {
  name: 'frozen-daemon',
  title: 'the daemon is frozen (SIGSTOP)',
  isOwnPart: true,
  async inject({ victim, outageMs }) {
    victim.raftwall.signal('SIGSTOP');
    return async () => {
      await sleep(outageMs);
      victim.raftwall.signal('SIGCONT');
    };
  },
  async control({ outageMs }, conntrackd) {
    conntrackd.signal('SIGSTOP');
    return async () => {
      await sleep(outageMs);
      conntrackd.signal('SIGCONT');
    };
  },
};
