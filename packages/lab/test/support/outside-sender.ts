import { createInterface } from 'node:readline';
import type { Namespace } from '../../src/index.ts';

const PORT = 7_300;
const lifeMs = 900_000;

/** A host sends a UDP packet to each address every 2 ms, and another one counts those that arrive. Both end with their namespaces. */
export function startSender(from: Namespace, to: Namespace, addresses: readonly string[]) {
  const start = (host: Namespace, code: string) =>
    host.spawn(process.execPath, [
      '--eval',
      `setTimeout(process.exit, ${lifeMs});
      for (const address of ${JSON.stringify(addresses)}) {
        const socket = dgram.createSocket(address.includes(':') ? { type: 'udp6', ipv6Only: true } : 'udp4');
        ${code}
      }`,
    ]);
  const receiver = start(
    to,
    `socket.bind(${PORT}, address).on('message', () => console.log(address));`,
  );
  start(from, `setInterval(() => socket.send('', ${PORT}, address, () => {}), 2);`);
  const reached = new Set<string>();
  createInterface({ input: receiver.stdout! }).on('line', (it) => reached.add(it));
  return {
    addresses: addresses.toSorted(),
    /** The addresses that a packet has reached. */
    reached: (): string[] => [...reached].sort(),
    reset: (): void => reached.clear(),
  };
}
