import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { slowdown } from '../support/slowdown.ts';

const RAFTWALLD = fileURLToPath(new URL('../../bin/raftwalld', import.meta.url));
const RAFTWALL = fileURLToPath(new URL('../../../cli/bin/raftwall', import.meta.url));
const wait = { timeout: 40_000 * slowdown, interval: 200 };

it('in a user namespace, the log and doctor warn that the event buffer is too small', async () => {
  const granted = Number(readFileSync('/proc/sys/net/core/rmem_max', 'utf8'));
  const directory = mkdtempSync(join(tmpdir(), 'raftwalld-'));
  const [config, socket] = [join(directory, 'config.yaml'), join(directory, 'api.sock')];
  writeFileSync(
    config,
    `cluster: { name: one, members: [{ id: a, address: "127.0.0.1:7650" }] }
node: { id: a, dataDir: ${directory}/data }
peers: { insecure: true }
api: { socket: ${socket} }
kernel: { eventBufferBytes: ${2 * granted} }
`,
  );
  const script = [
    'sh',
    '-c',
    'ip link set lo up && exec "$@"',
    'sh',
    RAFTWALLD,
    '--config',
    config,
  ];
  const daemon = spawn('unshare', ['--map-root-user', '--net', ...script]);
  onTestFinished(() => {
    daemon.kill('SIGKILL');
    rmSync(directory, { recursive: true, maxRetries: 3 });
  });
  let log = '';
  daemon.stderr.on('data', (chunk) => {
    log += chunk;
  });
  await expect.poll(() => log, wait).toContain('The node is up');
  expect(log).toMatch(new RegExp(`"grantedBytes":${granted},.*The event buffer is smaller`));
  const doctor = (): string =>
    spawnSync(RAFTWALL, [
      '--socket',
      socket,
      'doctor',
      '--config',
      config,
      '--json',
    ]).stdout.toString();
  await expect.poll(doctor, wait).toContain(`a has an event buffer of ${granted} bytes`);
});

it.each([
  ['the loopback interface is down', 'exec "$@"', 'The loopback interface must be up'],
  [
    'it lacks CAP_NET_ADMIN',
    'ip link set lo up && exec setpriv --bounding-set -net_admin --inh-caps -net_admin "$@"',
    'raftwalld needs CAP_NET_ADMIN',
  ],
])('with sync, raftwalld exits with 78 and the remedy if %s', (_, script, remedy) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwalld-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const config = join(directory, 'config.yaml');
  writeFileSync(
    config,
    `cluster: { name: one, members: [{ id: a, address: "127.0.0.1:7650" }] }
node: { id: a, dataDir: ${directory}/data }
peers: { insecure: true }
api: { socket: ${directory}/api.sock }
replication: { default: sync }
`,
  );
  const args = [
    '--map-root-user',
    '--net',
    'sh',
    '-c',
    script,
    'sh',
    RAFTWALLD,
    '--config',
    config,
  ];
  const { status, stderr } = spawnSync('unshare', args, {
    encoding: 'utf8',
    timeout: wait.timeout,
  });
  expect(stderr).toContain(remedy);
  expect(status).toBe(78);
});
