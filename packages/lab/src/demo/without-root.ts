import { spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { accessSync, constants } from 'node:fs';
import type { Server } from 'node:net';
import { fileURLToPath } from 'node:url';
import { listenOnLoopback } from '../page-door.ts';

const WITHOUT_ROOT = fileURLToPath(new URL('../../../../scripts/without-root.sh', import.meta.url));

/** `ip netns` keeps its namespaces in /run. */
export function canMakeNamespaces(): boolean {
  try {
    accessSync('/run', constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Runs this program again in a user namespace. A browser cannot reach that network, so the ports are opened here. @returns its exit status */
export async function rerunWithoutRoot(portCount: number): Promise<number> {
  const child = spawn('bash', [WITHOUT_ROOT, ...process.argv], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
  });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal));
  const ports = await listen(portCount);
  child.once('message', () => {
    for (const port of ports) child.send('port', port, () => port.close());
  });
  const [code] = (await once(child, 'exit')) as [number | null];
  return code ?? 1;
}

/** Servers that listen on the loopback of the user's own network. */
export async function openPorts(count: number): Promise<Server[]> {
  if (process.send === undefined) return listen(count);
  const ports: Server[] = [];
  const messages = on(process, 'message');
  process.send('ports');
  for await (const [, port] of messages) if (ports.push(port as Server) === count) break;
  return ports;
}

function listen(count: number): Promise<Server[]> {
  return Promise.all(Array.from({ length: count }, listenOnLoopback));
}
