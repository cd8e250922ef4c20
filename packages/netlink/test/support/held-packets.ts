import {
  PacketQueue,
  type QueuedPacket,
  QueueRules,
  type QueueRulesOptions,
} from '@raftwall/netlink';
import { expect, onTestFinished } from 'vitest';
import type { TestNamespace } from './namespace.ts';

/** Installs the rules until the test ends, and releases each packet at once. @returns the growing list of held packets */
export async function recordHeld(
  { path: namespace }: TestNamespace,
  options: Pick<QueueRulesOptions, 'selectors' | 'holdsArrivals'>,
): Promise<QueuedPacket[]> {
  const held: QueuedPacket[] = [];
  const onPackets = (packets: QueuedPacket[]): void => {
    held.push(...packets);
    queue.accept(packets.map(({ id }) => id));
  };
  const queue = new PacketQueue(
    { namespace },
    { onPackets, onFailure: (it) => expect.fail(it.message) },
  );
  const rules = new QueueRules({ namespace, queueNumber: queue.number, ...options });
  await rules.install();
  rules.renew();
  const heartbeat = setInterval(() => rules.renew(), 50);
  onTestFinished(async () => {
    clearInterval(heartbeat);
    await rules.remove();
    rules.close();
    await queue.stop();
  });
  return held;
}
