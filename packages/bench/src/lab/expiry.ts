import { setTimeout as sleep } from 'node:timers/promises';
import { Dumper } from '@raftwall/netlink';
import { AF_INET6 } from '@raftwall/netlink/constants';

export const expiryIntervalMs = 200;

/**
 * The kernel collects expired entries up to a minute late, and all at once. A dump does so too, so frequent ones spread the deletes over `work`.
 *
 * @param isPaused Each dump holds ctnetlink's lock for up to 50 ms. All namespaces share that lock, so the standby cannot write meanwhile.
 */
export async function withSteadyExpiry<Value>(
  namespace: string,
  isPaused: () => boolean,
  work: () => Promise<Value>,
): Promise<Value> {
  const dumper = new Dumper({ namespace }, { metrics: null });
  let isWorking = true;
  const expire = async (): Promise<void> => {
    // The filter keeps the answer short. The kernel still visits every entry.
    while (isWorking) {
      const dumping = isPaused() ? null : dumper.dump({ family: AF_INET6 }, () => {});
      await Promise.all([dumping, sleep(expiryIntervalMs)]);
    }
  };
  const working = work().finally(() => {
    isWorking = false;
  });
  const [value] = await Promise.all([working, expire().finally(() => dumper.stop())]);
  return value;
}
