import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AdminClient, type NodeStatus, NodeTransport } from '@raftwall/admin-api/client';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { slowdown } from '../../../daemon/test/support/slowdown.ts';

const RAFTWALL = fileURLToPath(new URL('../../bin/raftwall', import.meta.url));
const RAFTWALLD = fileURLToPath(new URL('../../../daemon/bin/raftwalld', import.meta.url));
const IDS = ['fw1', 'fw2', 'fw3'] as const;
/** An emulated CPU cannot keep the default timers for three members. */
const TIMING = slowdown > 1 ? 'slow' : 'default';
const wait = { timeout: 60_000 * slowdown, interval: 200 };

const run = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { encoding: 'utf8', stdio: 'pipe' });

const namespace = `rwc${randomBytes(3).toString('hex')}`;
const daemons = new Map<string, ChildProcess>();
let directory: string;

beforeEach(() => {
  run('ip', 'netns', 'add', namespace);
  run('ip', '-n', namespace, 'link', 'set', 'lo', 'up');
  const rule = '-A FORWARD -m state --state ESTABLISHED -j ACCEPT'.split(' ');
  run('ip', 'netns', 'exec', namespace, 'iptables', '-w', ...rule);
  directory = mkdtempSync(join(tmpdir(), 'raftwall-pki-'));
});

afterEach(() => {
  for (const daemon of daemons.values()) daemon.kill('SIGKILL');
  daemons.clear();
  run('ip', 'netns', 'delete', namespace);
  rmSync(directory, { recursive: true });
});

/** An authority with a certificate for each member, made by the command. @returns its directory */
function authority(name: string): string {
  const pki = join(directory, name);
  run(RAFTWALL, 'pki', 'create', pki, 'edge');
  for (const id of IDS) run(RAFTWALL, 'pki', 'issue', pki, id);
  return pki;
}

/** Members with which it could not agree on certificates since it was started, as its log says. */
function refusals(id: string): string[] {
  const lines = readFileSync(logOf(id), 'utf8').split('\n');
  const entries = lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line));
  return entries
    .filter(({ problem }) => problem === 'member-certificate-untrusted')
    .map(({ member }) => member);
}

const logOf = (id: string): string => join(directory, `${id}.log`);
const socketOf = (id: string): string => join(directory, `${id}.sock`);

/** Starts a member on loopback; the second and the third have no kernel of their own. */
function start(id: string, pki: string, certificateOf = id): void {
  const members = IDS.map((it, i) => `{ id: ${it}, address: "127.0.0.1:${7651 + i}" }`).join(', ');
  const config = join(directory, `${id}.yaml`);
  writeFileSync(
    config,
    `cluster: { name: edge, timing: ${TIMING}, members: [${members}] }
node: { id: ${id}, dataDir: ${directory}/${id}, witness: ${id !== 'fw1'} }
peers: { tls: { ca: ${pki}/ca.pem, cert: ${pki}/${certificateOf}.pem, key: ${pki}/${certificateOf}.key } }
api: { socket: ${socketOf(id)} }
`,
  );
  const args = ['netns', 'exec', namespace, RAFTWALLD, '--config', config];
  const log = openSync(logOf(id), 'w');
  daemons.set(id, spawn('ip', args, { stdio: ['ignore', 'ignore', log] }));
}

async function stop(id: string): Promise<void> {
  const daemon = daemons.get(id)!;
  expect(daemon.exitCode ?? daemon.signalCode, readFileSync(logOf(id), 'utf8')).toBeNull();
  const ended = new Promise((resolve) => daemon.once('exit', resolve));
  daemon.kill('SIGKILL');
  await ended;
}

function status(id: string): Promise<NodeStatus> {
  return new AdminClient(new NodeTransport({ socketPath: socketOf(id) })).status();
}

async function reachedBy(id: string): Promise<string[]> {
  const { members } = await status(id);
  return members
    .filter((it) => it.reachable)
    .map((it) => it.id)
    .sort();
}

const reachedByLeader = async (): Promise<string[]> => reachedBy((await status('fw1')).leader!);

/** Starts `fw3` anew: both others have refused it, or it them, and it has no part in the cluster. */
async function expectRefused(startAnew: () => void): Promise<void> {
  await stop('fw3');
  startAnew();
  await expect.poll(() => refusals('fw3'), wait).toEqual(expect.arrayContaining(['fw1', 'fw2']));
  await expect.poll(() => status('fw3'), wait).toMatchObject({ quorum: false, leader: null });
  for (const id of ['fw1', 'fw2']) expect(await reachedBy(id)).not.toContain('fw3');
}

it('members trust certificates of their own authority, each for its own name, and no others', async () => {
  const own = authority('own');
  const foreign = authority('foreign');
  expect(statSync(join(own, 'ca.key')).mode & 0o777).toBe(0o600);
  for (const id of IDS) start(id, own);
  await expect.poll(() => status('fw1'), wait).toMatchObject({ quorum: true, ready: true });
  await expect.poll(reachedByLeader, wait).toEqual([...IDS]);

  await expectRefused(() => start('fw3', foreign));
  await stop('fw3');
  start('fw3', own, 'fw2');
  // The others would refuse it; it says so itself.
  await expect.poll(() => daemons.get('fw3')!.exitCode, wait).toBe(78);
  expect(readFileSync(logOf('fw3'), 'utf8')).toMatch(/^peers\.tls\.cert: .*certificate of CN=fw2/m);

  start('fw3', own);
  await expect.poll(reachedByLeader, wait).toEqual([...IDS]);
});
