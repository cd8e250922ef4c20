import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type Cluster,
  type Firewall,
  firewallAddresses,
  ManagedProcess,
  waitFor,
} from '@raftwall/lab';
import { prefer } from './launcher.ts';

const program = fileURLToPath(new URL('../load/relay-process.js', import.meta.url));

/** Starts a bare relay from the first firewall to the others, at raftwalld's priority. @returns the process of each firewall */
export async function startBareRelay(cluster: Cluster): Promise<Map<Firewall, ManagedProcess>> {
  const processes = new Map<Firewall, ManagedProcess>();
  const start = async (firewall: Firewall, peers: readonly Firewall[]): Promise<void> => {
    const { id, namespace, directory } = firewall;
    mkdirSync(directory, { recursive: true });
    const { ca, cert, key } = cluster.authority!.issue(id);
    const addresses = peers.map(({ index }) => firewallAddresses(index).members);
    const child = namespace.spawn(process.execPath, [program, ca, cert, key, ...addresses], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const relay = new ManagedProcess(child, {
      name: `the relay of ${id}`,
      logFile: join(directory, 'relay.log'),
    });
    processes.set(firewall, relay);
    const listener = async (): Promise<string | null> =>
      (await namespace.exec('ss', ['-Hltn', 'sport = :7650'])) || null;
    await waitFor(`the relay of ${id} listens`, listener, { timeoutMs: 10_000 });
    prefer(relay.pid);
  };
  const [active, ...standbys] = cluster.firewalls;
  await Promise.all(standbys.map((it) => start(it, [])));
  await start(active!, standbys);
  return processes;
}
