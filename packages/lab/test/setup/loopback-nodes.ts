// Real daemons on the loopback addresses of one namespace, without keepalived. Node n is `fwn` at 127.0.0.n.
import {
  type ChildProcess,
  type ChildProcessWithoutNullStreams,
  execFileSync,
  spawn,
  spawnSync,
} from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { afterAll, beforeAll, expect, vi } from 'vitest';

const ROOT = join(import.meta.dirname, '../../../..');
export const RAFTWALL = join(ROOT, 'packages/cli/bin/raftwall');
export const wait = { timeout: 60_000, interval: 100 };

const namespace = `rwj${randomBytes(3).toString('hex')}`;
export const directory = mkdtempSync(join(tmpdir(), 'raftwall-join-'));
export const daemons = new Map<number, ChildProcess>();

export const path = (n: number, name = ''): string => join(directory, `fw${n}`, name);
export const data = (n: number, name: string): string => path(n, `var/lib/raftwall/${name}`);
const socket = (n: number): string => path(n, 'run/raftwall/raftwall.sock');
export const client = (n: number) => new AdminClient(new NodeTransport({ socketPath: socket(n) }));
export const log = (n: number): string => readFileSync(path(n, 'log'), 'utf8');
export const inside = (command: readonly string[], input = '') =>
  spawnSync('ip', ['netns', 'exec', namespace, ...command], { encoding: 'utf8', input });
/** As `inside`, without waiting. The process is the command itself. */
export const spawnInside = (command: readonly string[]): ChildProcessWithoutNullStreams =>
  spawn('ip', ['netns', 'exec', namespace, ...command]);
export const own = (n: number) => [
  '--id',
  `fw${n}`,
  '--address',
  `127.0.0.${n}`,
  '--root',
  path(n),
];
export const init = (answer: string) =>
  inside([RAFTWALL, 'init', '--name', 'edge', ...own(1)], answer);
export const joinAs = (n: number, token: string, ...more: readonly string[]) =>
  inside([RAFTWALL, 'join', token, ...own(n), '--no-start', '--yes', ...more]);
export const on = (n: number, ...args: readonly string[]) =>
  inside([RAFTWALL, '--socket', socket(n), ...args]);
export const tokenOf = (n: number, ...more: readonly string[]): string =>
  JSON.parse(on(n, 'token', 'create', '--json', ...more).stdout).token;
export const adminToken = async (n: number, name: string): Promise<string> =>
  (await client(n).createApiToken(name, 'admin', { replace: true })).token;

/** A request to the TCP port. With a body it is a POST. */
export function request(
  n: number,
  token: string,
  route: string,
  body?: object,
): { status: number; text: string } {
  const script = `const [url, token, body] = process.argv.slice(1);
    const headers = { authorization: 'Bearer ' + token, 'content-type': 'application/json' };
    fetch(url, { headers, body, method: body ? 'POST' : 'GET' })
      .then(async (it) => console.log(JSON.stringify({ status: it.status, text: await it.text() })))`;
  const node = [
    'env',
    `NODE_EXTRA_CA_CERTS=${data(n, 'pki/ca.pem')}`,
    process.execPath,
    '-e',
    script,
  ];
  const url = `https://127.0.0.${n}:7680${route}`;
  return JSON.parse(inside([...node, url, token, ...(body ? [JSON.stringify(body)] : [])]).stdout);
}

/** Resolves when it is a voter. @param tree The built checkout whose daemon runs. */
export async function start(n: number, tree = ROOT): Promise<void> {
  const command = [
    join(tree, 'packages/daemon/bin/raftwalld'),
    '--config',
    path(n, 'etc/raftwall/raftwall.yaml'),
  ];
  const stdio = ['ignore', 'ignore', openSync(path(n, 'log'), 'w')] as const;
  daemons.set(n, spawn('ip', ['netns', 'exec', namespace, ...command], { stdio: [...stdio] }));
  const voter = expect.objectContaining({
    id: `fw${n}`,
    role: expect.stringMatching(/leader|follower/),
  });
  await vi.waitFor(async () => expect(await client(n).members()).toContainEqual(voter), wait);
  await vi.waitFor(() => expect(inside(['ss', '-Hltn']).stdout).toContain(`.${n}:7680`), wait);
}

export async function startThree(tree = ROOT): Promise<void> {
  expect(init('y\n').status).toBe(0);
  await start(1, tree);
  for (const n of [2, 3]) {
    expect(joinAs(n, tokenOf(1))).toMatchObject({ status: 0 });
    await start(n, tree);
  }
}

export async function kill(...nodes: readonly number[]): Promise<void> {
  const running = nodes.map((n) => daemons.get(n)!).filter((it) => it.kill('SIGKILL'));
  for (const n of nodes) daemons.delete(n);
  await Promise.all(running.map((it) => once(it, 'exit')));
}

/** Resolves with the leader, when all running nodes follow one of them. */
export function settled(): Promise<number> {
  return vi.waitFor(async () => {
    const all = await Promise.all([...daemons.keys()].map((n) => client(n).status()));
    const leader = all.find(({ role }) => role === 'leader')?.node;
    expect(all).toMatchObject(all.map(() => ({ quorum: true, leader })));
    return Number(leader?.slice(2));
  }, wait);
}

beforeAll(() => {
  execFileSync('ip', ['netns', 'add', namespace]);
  inside(['ip', 'link', 'set', 'lo', 'up']);
});

afterAll(async () => {
  await kill(...daemons.keys());
  execFileSync('ip', ['netns', 'delete', namespace]);
  rmSync(directory, { recursive: true, maxRetries: 5 });
});
