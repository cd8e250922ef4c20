import { seedFlows } from '../flow-seeder.ts';
import { waitFor } from '../wait.ts';
import type { Fault } from './fault.ts';

const BURST = 20_000;
/** Behind those of the measurement. */
const FIRST = 100_000;
const OVERRUNS = /^raftwall_kernel_event_overruns_total ([1-9]\d*)$/m;

/** More events at once than raftwalld's socket has room for: the kernel drops some, and only a comparison finds the flows. */
export const eventOverrun: Fault = {
  name: 'event-overrun',
  title: `its kernel drops events of a burst of ${BURST.toLocaleString('en')} flows`,
  cluster: { kernel: () => ({ eventBufferBytes: 65_536 }) },
  isAlone: true,
  roles: ['active'],
  async inject({ cluster: { directory }, victim }) {
    await seedFlows(victim.namespace, { count: BURST, first: FIRST, directory });
    return async () => {
      await waitFor('events were dropped', async () =>
        OVERRUNS.test(await victim.raftwall.metrics()) ? true : null,
      );
    };
  },
  async control({ cluster: { directory }, victim }) {
    await seedFlows(victim.namespace, { count: BURST, first: FIRST, directory });
    return () => Promise.resolve();
  },
};
