import { setTimeout as sleep } from 'node:timers/promises';
import { Dumper } from '@raftwall/netlink';

export const expiryIntervalMs = 200;

/** The kernel collects expired entries up to a minute late, and all at once. A dump does so too, so frequent ones spread the deletes over `work`. */
export async function withSteadyExpiry<Value>(
  namespace: string,
  work: () => Promise<Value>,
): Promise<Value> {
  const dumper = new Dumper({ namespace }, { metrics: null });
  let isWorking = true;
  const expire = async (): Promise<void> => {
    // The filter keeps the answer short. The kernel still visits every entry.
    while (isWorking)
      await Promise.all([dumper.dump({ unreplied: true }, () => {}), sleep(expiryIntervalMs)]);
  };
  const working = work().finally(() => {
    isWorking = false;
  });
  const [value] = await Promise.all([working, expire().finally(() => dumper.stop())]);
  return value;
}
