import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { firewallAddresses } from '../address-plan.ts';
import type { Firewall } from '../firewall.ts';
import { ManagedProcess } from '../managed-process.ts';
import type { Namespace } from '../namespace.ts';
import { waitFor } from '../wait.ts';

const SHIPPED = fileURLToPath(new URL('../../../../deploy/routing', import.meta.url));
const FRR_DAEMONS = ['zebra', 'staticd', 'bfdd', 'bgpd'];

/** A file in `deploy/routing`. */
export type RoutingConfig = `${'bird' | 'frr'}-${'ecmp' | 'standby'}`;

/** Runs the shipped file with the firewall's router id and number. The daemon ends with its namespace. */
export async function startRoutingDaemon(firewall: Firewall, name: RoutingConfig): Promise<void> {
  const { index, namespace } = firewall;
  const directory = join(firewall.directory, 'routing');
  const config = readFileSync(join(SHIPPED, `${name}.conf`), 'utf8')
    .replace(firewallAddresses(1).members, firewallAddresses(index).members)
    .replace('FIREWALL = 1;', `FIREWALL = ${index};`)
    .replace(/(?<=set metric [2-5])01/g, String(index).padStart(2, '0'));
  mkdirSync(directory, { recursive: true });
  if (name.startsWith('frr')) return startFrr(namespace, directory, config);
  copyFileSync(join(SHIPPED, 'bird-raftwall.conf'), join(directory, 'bird-raftwall.conf'));
  return startBird(namespace, directory, config);
}

export async function startBird(host: Namespace, directory: string, config: string): Promise<void> {
  const file = join(directory, 'bird.conf');
  mkdirSync(directory, { recursive: true });
  writeFileSync(file, config);
  await host.exec('bird', ['-p', '-c', file]);
  const child = host.spawn('bird', ['-f', '-c', file, '-s', join(directory, 'bird.sock')]);
  new ManagedProcess(child, { name: 'bird', logFile: join(directory, 'bird.log') });
}

/** The daemons share private directories, in which their configuration, sockets, state and crash logs have fixed names. */
async function startFrr(host: Namespace, directory: string, config: string): Promise<void> {
  const file = join(directory, 'frr.conf');
  writeFileSync(file, config);
  const script = [
    'exec 3<"$0"; mount -t tmpfs none /run; mount -t tmpfs none /var/tmp',
    'install -d -o frr -g frr /run/frr; cat <&3 >/run/frr.conf',
    'mount -t tmpfs none /var/lib; install -d -o frr -g frr /var/lib/frr; PATH=$PATH:/usr/lib/frr',
    'mount -t tmpfs none /etc/frr; touch /etc/frr/vtysh.conf /etc/frr/frr.conf',
    // From FRR 9 on, static routes are configured through mgmtd.
    'zebra --version; if command -v mgmtd; then mgmtd -d -P 0 --log stdout; fi',
    ...FRR_DAEMONS.map((it) => `${it} -d -P 0 --log stdout`),
    'vtysh -f /run/frr.conf; echo configured',
  ].join('\n');
  let isConfigured = false;
  const frr = new ManagedProcess(host.spawn('sh', ['-ec', script, file]), {
    name: 'FRR',
    logFile: join(directory, 'frr.log'),
    onLine: (line) => {
      isConfigured ||= line === 'configured';
    },
  });
  await waitFor(
    'FRR has loaded its configuration',
    () => isConfigured || frr.assertRunning() || null,
    {
      timeoutMs: 30_000,
    },
  );
}
