import { setTimeout as sleep } from 'node:timers/promises';
import { killNow } from '../namespace.ts';
import type { Fault } from './fault.ts';

const FROZEN_MS = 5000;

/** The whole machine stands still, as a virtual one that is moved: it forwards nothing, and wakes where it stopped. */
export const frozenMachine: Fault = {
  name: 'frozen-machine',
  title: 'the machine is frozen for 5 s: nothing runs and nothing is forwarded',
  control: 'same',
  async inject({ cluster: { topology }, victim }) {
    const pids = await victim.namespace.pids();
    await topology.setLinks(victim.index, 'down');
    // Among them may be one that keepalived runs each second, and that ends at once.
    killNow(pids, 'SIGSTOP');
    return async () => {
      await sleep(FROZEN_MS);
      await topology.setLinks(victim.index, 'up');
      killNow(pids, 'SIGCONT');
    };
  },
};
