import { waitFor } from '../wait.ts';
import type { Fault } from './fault.ts';

/** Above every other, so that nothing but its own fitness keeps the addresses away. */
const PRIORITY = 200;
const ADDRESSES_MS = 3_000;

/** It boots, and keepalived is there long before raftwalld: an empty kernel gets the traffic. */
export const earlyAddresses: Fault = {
  name: 'early-addresses',
  title: 'loses power, and keepalived runs again long before raftwalld',
  isAlone: true,
  roles: ['active'],
  control: 'same',
  async inject({ cluster, victim }) {
    await victim.powerLoss();
    await cluster.waitTakeover(victim);
    await victim.powerOn();
    victim.startKeepalived(PRIORITY);
    // In `strict` nobody gets them who is not ready.
    await waitFor('it has the addresses', () => (cluster.holder === victim ? true : null), {
      timeoutMs: ADDRESSES_MS,
    }).catch(() => undefined);
    return () => Promise.resolve(victim.startRaftwall());
  },
};
