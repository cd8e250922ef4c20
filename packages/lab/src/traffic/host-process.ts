import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { LabError } from '../errors.ts';
import type { Namespace } from '../namespace.ts';

/** Starts a script of this directory on a host. It runs as built, because Node alone starts it. */
export function startNode(host: Namespace, name: string, args: readonly string[]): ChildProcess {
  const script = fileURLToPath(new URL(`../../dist/traffic/${name}.js`, import.meta.url));
  return host.spawn(process.execPath, [script, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
}

/** Returns when the script listens on the ports. @throws {LabError} If it exits before that. */
export async function startServer(
  host: Namespace,
  name: string,
  ports: readonly number[],
): Promise<ChildProcess> {
  const server = startNode(host, name, ports.map(String));
  await new Promise<void>((resolve, reject) => {
    server.stdout!.once('data', () => resolve());
    server.once('exit', () => reject(new LabError('LAB_PROCESS_ENDED', `${name} exited`)));
  });
  return server;
}

export async function endProcess(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = once(child, 'exit');
  child.kill('SIGKILL');
  await ended;
}
