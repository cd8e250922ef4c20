import type { Namespace } from '../../src/index.ts';

/**
 * Makes an interface deliver its packets in order, as a cable does, by receiving all of them on one CPU.
 *
 * A veth queues a packet on its sender's CPU. So a server's FIN can overtake the delayed ACK that a timer has sent on another CPU. The client
 * answers that stale ACK from TIME_WAIT, and the server, which has no socket any more, sends an RST.
 */
export async function keepPacketOrder(machine: Namespace, device: string): Promise<void> {
  await machine.exec('tee', [`/sys/class/net/${device}/queues/rx-0/rps_cpus`], { input: '1' });
}
