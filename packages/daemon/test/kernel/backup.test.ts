import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  lchownSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { slowdown } from '../support/slowdown.ts';

const bin = (path: string): string => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const RAFTWALLD = bin('daemon/bin/raftwalld');
const RAFTWALL = bin('cli/bin/raftwall');
const waitMs = { timeout: 60_000 * slowdown, interval: 100 };
const ip = (...args: string[]): string =>
  execFileSync('ip', args, { encoding: 'utf8', stdio: 'pipe' });

/** nobody and nogroup. */
const SOMEBODY = 65534;

/** Everything below a directory, and itself. */
const treeOf = (directory: string): string[] => [
  directory,
  ...readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((it) => join(directory, it)),
];
const ownersIn = (directory: string): Set<string> =>
  new Set(treeOf(directory).map((path) => `${lstatSync(path).uid}:${lstatSync(path).gid}`));

const ids = ['a', 'w', 'x'] as const;
type Id = (typeof ids)[number];

/** A firewall and two witnesses, which need no kernel: real daemons, in one network namespace. */
describe('a cluster that is backed up', () => {
  const namespace = `rwb${randomBytes(3).toString('hex')}`;
  const daemons = new Map<Id, ChildProcess>();
  let top: string;

  beforeEach(() => {
    ip('netns', 'add', namespace);
    ip('-n', namespace, 'link', 'set', 'lo', 'up');
    inNamespace(
      'iptables',
      '-w',
      ...'-A FORWARD -m state --state ESTABLISHED -j ACCEPT'.split(' '),
    );
    top = mkdtempSync(join(tmpdir(), 'raftwall-backup-'));
    for (const id of ids) writeFileSync(configOf(id), configText(id));
  });

  afterEach(() => {
    for (const daemon of daemons.values()) daemon.kill('SIGKILL');
    daemons.clear();
    ip('netns', 'delete', namespace);
    rmSync(top, { recursive: true });
  });

  function inNamespace(...command: string[]): string {
    return ip('netns', 'exec', namespace, ...command);
  }

  const configOf = (id: Id): string => join(top, `${id}.yaml`);
  const socketOf = (id: Id): string => join(top, `${id}.sock`);

  function configText(id: Id, join_ = false): string {
    const members = ids.map((member, at) => `{ id: ${member}, address: "127.0.0.1:${7650 + at}" }`);
    const witness = id === 'a' ? '' : ', witness: true';
    return `cluster: { name: one, members: [${members.join(', ')}] }
node: { id: ${id}, dataDir: ${top}/${id}${witness}, join: ${join_} }
peers: { insecure: true }
rules: { managed: true }
api: { socket: ${socketOf(id)} }
`;
  }

  function start(...which: readonly Id[]): void {
    for (const id of which) {
      const command = ['netns', 'exec', namespace, RAFTWALLD, '--config', configOf(id)];
      daemons.set(id, spawn('ip', command, { stdio: 'ignore' }));
    }
  }

  async function stop(...which: readonly Id[]): Promise<void> {
    for (const id of which) {
      const daemon = daemons.get(id)!;
      const left = new Promise((resolve) => daemon.once('exit', resolve));
      daemon.kill('SIGKILL');
      await left;
    }
  }

  const status = (id: Id): Promise<unknown> =>
    new AdminClient(new NodeTransport({ socketPath: socketOf(id) })).status().catch(() => null);

  function raftwall(...args: string[]): { status: number | null; text: string } {
    const { status: code, stdout, stderr } = spawnSync(RAFTWALL, args, { encoding: 'utf8' });
    return { status: code, text: stdout + stderr };
  }

  function addFlow(sport: number): void {
    const flow = `-I -p tcp -s 10.1.0.1 -d 10.2.0.2 --sport ${sport} --dport 22 --state ESTABLISHED -t 500 -u SEEN_REPLY,ASSURED`;
    inNamespace('conntrack', ...flow.split(' '));
  }

  it('has its rules in the backup', async () => {
    const [file, rules] = [join(top, 'backup'), join(top, 'site.nft')];
    const ask = (...args: string[]) => raftwall('--socket', socketOf('a'), ...args);
    writeFileSync(rules, 'table inet saved\n');
    start(...ids);
    await expect
      .poll(() => ask('rules', 'apply', rules, '--yes').text, waitMs)
      .toMatch('revision 1');
    expect(ask('snapshot', 'save', file).status).toBe(0);
    await stop(...ids);
    inNamespace('nft', 'delete table inet saved');
    for (const id of ids) {
      rmSync(join(top, id), { recursive: true });
      expect(raftwall('snapshot', 'restore', file, '--config', configOf(id)).status).toBe(0);
    }
    start(...ids);
    await expect.poll(() => inNamespace('nft', 'list', 'tables'), waitMs).toContain('inet saved');
  });

  it('is restored, member by member from one file, with its flows, under new epochs', async () => {
    start(...ids);
    await expect.poll(() => status('a'), waitMs).toMatchObject({ ready: true, active: 'a' });
    addFlow(1000);
    addFlow(1001);
    await expect.poll(() => status('a'), waitMs).toMatchObject({ flows: 2 });
    const before = (await status('a')) as { epoch: number; term: number };
    const file = join(top, 'backup');
    expect(raftwall('--socket', socketOf('a'), 'snapshot', 'save', file)).toMatchObject({
      status: 0,
    });
    await stop(...ids);

    const restore = (id: Id) => raftwall('snapshot', 'restore', file, '--config', configOf(id));
    const refused = restore('a');
    expect(refused.status).toBe(1);
    expect(refused.text).toMatch(/is not empty.*move .*log.*peers\.json.* away/s);
    for (const id of ids) {
      const dataDir = join(top, id);
      rmSync(dataDir, { recursive: true });
      mkdirSync(dataDir);
      lchownSync(dataDir, SOMEBODY, SOMEBODY);
      expect(restore(id)).toMatchObject({
        status: 0,
        text: expect.stringMatching(/voters a, w, x, generation 1\nRestore the same file on each/),
      });
      expect(ownersIn(dataDir)).toEqual(new Set([`${SOMEBODY}:${SOMEBODY}`]));
    }
    start(...ids);
    await expect
      .poll(() => status('a'), waitMs)
      .toMatchObject({ ready: true, active: 'a', flows: 2, quorum: true });
    const after = (await status('a')) as { epoch: number; term: number };
    expect(after.epoch).toBeGreaterThan(before.epoch + 1);
    expect(after.term).toBeGreaterThan(before.term);
    await expect.poll(() => status('w'), waitMs).toMatchObject({ flows: 2, active: 'a' });
    addFlow(1002);
    await expect.poll(() => status('x'), waitMs).toMatchObject({ flows: 3 });
  });

  it('goes on from one member whose majority is lost, and takes new ones', async () => {
    start(...ids);
    await expect.poll(() => status('a'), waitMs).toMatchObject({ ready: true, active: 'a' });
    addFlow(1000);
    await expect.poll(() => status('a'), waitMs).toMatchObject({ flows: 1 });
    const args = ['recover', '--yes', '--config', configOf('a')];
    const running = raftwall(...args);
    expect(running).toMatchObject({ status: 1 });
    await stop(...ids);
    for (const id of ['w', 'x']) rmSync(join(top, id), { recursive: true });
    for (const path of treeOf(join(top, 'a'))) lchownSync(path, SOMEBODY, SOMEBODY);
    expect(raftwall(...args)).toMatchObject({
      status: 0,
      text: expect.stringMatching(/^a is a one-node cluster .* generation 1/),
    });
    expect(ownersIn(join(top, 'a'))).toEqual(new Set([`${SOMEBODY}:${SOMEBODY}`]));
    start('a');
    await expect
      .poll(() => status('a'), waitMs)
      .toMatchObject({ ready: true, active: 'a', flows: 1, members: [{ id: 'a' }] });
    writeFileSync(configOf('w'), configText('w', true));
    start('w');
    const add = ['members', 'add', 'w', '127.0.0.1:7651'];
    expect(raftwall('--socket', socketOf('a'), ...add)).toMatchObject({ status: 0 });
    await expect.poll(() => status('w'), waitMs).toMatchObject({ flows: 1, active: 'a' });
  });
});
