import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { slowdown } from '../support/slowdown.ts';

const RAFTWALLD = fileURLToPath(new URL('../../bin/raftwalld', import.meta.url));
const waitMs = { timeout: 15_000 * slowdown, interval: 100 };
const namespace = `rwo${randomBytes(3).toString('hex')}`;
let directory: string;
let daemon: ChildProcess;

function shell(script: string): string {
  const args = ['netns', 'exec', namespace, 'bash', '-ec', script];
  return execFileSync('ip', args, { encoding: 'utf8', stdio: 'pipe', cwd: directory });
}

const track = (family: string): string =>
  shell(`nft 'table ${family} own { chain stateful { ct state established accept; }; }'`);
const addFlow = (from: string, to: string): string =>
  shell(`conntrack -I -p udp -s ${from} -d ${to} --sport 1 --dport 2 -t 500 -u SEEN_REPLY,ASSURED`);
const tables = (): string => shell('nft list tables');
const isBlocked = (): boolean => shell('echo >/dev/udp/127.0.0.1/3780 || echo blocked') !== '';

function status(): Promise<unknown> {
  const client = new AdminClient(new NodeTransport({ socketPath: join(directory, 'api.sock') }));
  return client.status().catch(() => null);
}

const expectStatus = (fields: object): Promise<void> =>
  expect.poll(status, waitMs).toMatchObject(fields);
const untracked = (family: string): object => ({
  ready: false,
  notReadyReason: expect.stringContaining(`tracks no ${family}`),
});

async function start(replication: object, node: object = {}): Promise<void> {
  const file = join(directory, 'config.yaml');
  const config = {
    cluster: { name: 'one', members: [{ id: 'a', address: '127.0.0.1:7650' }] },
    node: { id: 'a', dataDir: join(directory, 'data'), ...node },
    peers: { insecure: true },
    api: { socket: join(directory, 'api.sock') },
    replication,
  };
  writeFileSync(file, JSON.stringify(config));
  const args = ['netns', 'exec', namespace, RAFTWALLD, '--config', file];
  daemon = spawn('ip', args, { stdio: 'ignore' });
  await expectStatus({ ready: true, active: 'a' });
}

async function kill(): Promise<void> {
  if (daemon.kill('SIGKILL')) await once(daemon, 'exit');
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'raftwalld-'));
  execFileSync('ip', ['netns', 'add', namespace]);
  shell('ip link set lo up');
  track('ip');
});

afterEach(async () => {
  await kill();
  execFileSync('ip', ['netns', 'delete', namespace]);
  rmSync(directory, { recursive: true });
});

it.each([{ default: 'sync' }, { asymmetric: true }])(
  'H9 with %j, the node is not ready after a flush, although its own table is back',
  async (replication) => {
    await start(replication);
    addFlow('10.1.0.1', '10.2.0.2');
    await expectStatus({ flows: 1 });
    shell('nft flush ruleset');
    await expect.poll(tables, waitMs).toBe('table inet raftwall\n');
    await sleep(1500);
    await expectStatus(untracked('IPv4'));
    track('ip');
    await expectStatus({ ready: true });
  },
);

it('P4 a repair of the table that fails is repeated soon', async () => {
  await start({ default: 'sync' });
  // This chain drops the heartbeats, so the repair fails, and replaces the table.
  shell(`handle() { nft --handle list table inet raftwall | grep ^table; }
    before=$(handle)
    nft 'table ip mute { chain out { type filter hook output priority -600; ip protocol udp drop; }; }'
    while [[ $(handle) == "$before" ]] && ((SECONDS < 20)); do :; done
    nft 'delete table inet raftwall; delete table ip mute'`);
  await expect.poll(tables, { timeout: 3_000 * slowdown }).toContain('inet raftwall');
});

it('H9 IPv6 flows need rules only on a firewall that has had stateful IPv6 rules', async () => {
  await start({ default: 'sync' });
  addFlow('fd01::1', 'fd02::2');
  await expectStatus({ flows: 1 });
  await sleep(1500);
  expect(await status()).toMatchObject({ ready: true });
  shell('nft flush table ip own');
  await expectStatus(untracked('IPv6'));
  track('inet');
  await expectStatus({ ready: true });
  track('ip');
  shell('nft delete table inet own');
  await expectStatus(untracked('IPv6'));
});

it('H8 saved tables block nothing without a daemon, and a daemon that needs none removes them', async () => {
  await start({ default: 'sync', asymmetric: true }, { blockConntrackdPorts: [3780] });
  expect(isBlocked()).toBe(true);
  shell('nft delete table inet raftwall_conntrackd');
  await expect.poll(isBlocked, waitMs).toBe(true);
  shell('nft list ruleset >saved; nft --json list table inet raftwall_conntrackd >saved.json');
  await kill();
  shell('nft flush ruleset; nft --json -f saved.json; nft flush ruleset; nft -f saved');
  await expect.poll(isBlocked, waitMs).toBe(false);
  await start({});
  expect(tables()).toBe('table ip own\n');
});
