import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LabError } from '../errors.ts';
import type { Firewall } from '../firewall.ts';
import { waitFor } from '../wait.ts';
import type { Fault, Mend } from './fault.ts';

const LIBRARY = '/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1';
const NAME = 'clock';
const APART_MS = 3000;

/** Wall time jumps; the monotonic clock does not, as on a real machine. By libfaketime. */
export const jumpedClock: Fault = {
  name: 'jumped-clock',
  title: 'its clock is set a day fast, and 3 s later an hour slow',
  cluster: {
    // Only raftwalld's clock jumps here, and keepalived would compare the age of its file with the true one.
    checksLiveness: false,
    environment: (directory) => ({
      LD_PRELOAD: LIBRARY,
      FAKETIME_TIMESTAMP_FILE: join(directory, NAME),
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      FAKETIME_NO_CACHE: '1',
    }),
  },
  async prepare(cluster) {
    if (!existsSync(LIBRARY)) throw new LabError('LAB_COMMAND_FAILED', `${LIBRARY} is missing`);
    for (const { directory } of cluster.firewalls) {
      mkdirSync(directory, { recursive: true });
      writeFileSync(join(directory, NAME), '+0\n');
    }
  },
  async inject({ victim }) {
    const mend = jump(victim);
    await waitFor('its clock is a day ahead', () => isAhead(victim));
    return mend;
  },
  control: async ({ victim }) => jump(victim),
};

function jump({ directory }: Firewall): Mend {
  writeFileSync(join(directory, NAME), '+86400\n');
  return async () => {
    await sleep(APART_MS);
    writeFileSync(join(directory, NAME), '-3600\n');
  };
}

/** Whether the daemon's clock is at least half a day ahead of this one; null if not. */
async function isAhead({ raftwall }: Firewall): Promise<true | null> {
  return (await raftwall.wallClockMs()) > Date.now() + 43_200_000 ? true : null;
}
