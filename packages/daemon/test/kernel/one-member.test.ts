import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { slowdown } from '../support/slowdown.ts';

const RAFTWALLD = fileURLToPath(new URL('../../bin/raftwalld', import.meta.url));
const waitMs = { timeout: 40_000 * slowdown, interval: 100 };
const ip = (...args: string[]): string =>
  execFileSync('ip', args, { encoding: 'utf8', stdio: 'pipe' });

async function read(socketPath: string, path: string): Promise<unknown> {
  return JSON.parse(await readText(socketPath, path));
}

function readText(socketPath: string, path: string): Promise<string> {
  return send(socketPath, 'GET', path);
}

function send(socketPath: string, method: string, path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const asked = request({ socketPath, method, path }, (answer) => {
      let text = '';
      answer.on('data', (chunk) => {
        text += chunk;
      });
      answer.on('end', () => resolve(text));
    });
    asked.on('error', reject);
    asked.end();
  });
}

describe('one member alone', () => {
  const namespace = `rwd${randomBytes(3).toString('hex')}`;
  let directory: string;
  let socket: string;
  let daemon: ChildProcess;
  let log: string;

  beforeEach(() => {
    ip('netns', 'add', namespace);
    ip('-n', namespace, 'link', 'set', 'lo', 'up');
    track();
    directory = mkdtempSync(join(tmpdir(), 'raftwalld-'));
    socket = join(directory, 'api.sock');
    writeFileSync(
      join(directory, 'config.yaml'),
      `cluster: { name: one, members: [{ id: a, address: "127.0.0.1:7650" }] }
node: { id: a, dataDir: ${directory}/data }
peers: { insecure: true }
api: { socket: ${socket} }
`,
    );
    start();
  });

  afterEach(() => {
    daemon.kill('SIGKILL');
    ip('netns', 'delete', namespace);
    rmSync(directory, { recursive: true });
  });

  function start(): void {
    const args = [
      'netns',
      'exec',
      namespace,
      RAFTWALLD,
      '--config',
      join(directory, 'config.yaml'),
    ];
    daemon = spawn('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] });
    log = '';
    daemon.stderr?.on('data', (chunk) => {
      log += chunk;
    });
  }

  /** A kernel without a rule that needs it tracks nothing. */
  function track(): void {
    const rule = '-A FORWARD -m state --state ESTABLISHED -j ACCEPT';
    ip('netns', 'exec', namespace, 'iptables', '-w', ...rule.split(' '));
  }

  const status = (): Promise<unknown> => read(socket, '/v1/status').catch(() => null);

  it('V1 is ready without traffic, captures, and finds its flows again after a restart', async () => {
    await expect.poll(status, waitMs).toMatchObject({ ready: true, active: 'a', role: 'leader' });
    const add =
      '-I -p tcp -s 10.1.0.1 -d 10.2.0.2 --sport 1000 --dport 22 --state ESTABLISHED -t 500 -u SEEN_REPLY,ASSURED';
    ip('netns', 'exec', namespace, 'conntrack', ...add.split(' '));
    await expect.poll(status, waitMs).toMatchObject({ flows: 1 });
    const left = new Promise((resolve) => daemon.once('exit', resolve));
    daemon.kill('SIGTERM');
    expect(await left).toBe(0);
    start();
    await expect.poll(status, waitMs).toMatchObject({ ready: true, active: 'a', flows: 1 });
    ip('netns', 'exec', namespace, 'conntrack', '-D', '-p', 'tcp');
    await expect.poll(status, waitMs).toMatchObject({ flows: 0 });
  });

  it('SIGHUP changes the filter, and the kernel keeps the flows that it leaves out', async () => {
    await expect.poll(status, waitMs).toMatchObject({ ready: true, active: 'a' });
    const file = join(directory, 'config.yaml');
    const base = readFileSync(file, 'utf8');
    const reload = async (more: string, message: string): Promise<void> => {
      writeFileSync(file, base + more);
      log = '';
      daemon.kill('SIGHUP');
      await expect.poll(() => log, waitMs).toContain(message);
    };
    const add = (sport: number): void => {
      const flow = `-I -p tcp -s 10.1.0.1 -d 10.2.0.2 --sport ${sport} --dport 22 --state ESTABLISHED -t 500 -u SEEN_REPLY,ASSURED`;
      ip('netns', 'exec', namespace, 'conntrack', ...flow.split(' '));
    };
    const events = async (): Promise<number> => {
      const text = await readText(socket, '/metrics');
      return Number(/^raftwall_\w*events_total{\w+="new"} (\d+)$/m.exec(text)?.[1]);
    };
    add(1000);
    await expect.poll(status, waitMs).toMatchObject({ flows: 1 });

    const narrow =
      'capture: { admit: all, filter: { ignoreAddresses: [127.0.0.0/8, 10.2.0.0/16] } }';
    await reload(narrow, 'Restart raftwalld to apply: capture.admit.');
    await expect.poll(status, waitMs).toMatchObject({ flows: 0 });
    add(1001);
    await reload('capture: { filter: { zones: none } }', 'Reload failed');
    expect(await read(socket, '/v1/config')).toMatchObject({
      capture: { admit: 'replied', filter: { ignoreAddresses: ['127.0.0.0/8', '10.2.0.0/16'] } },
    });
    expect(await events()).toBe(1);

    await reload('', 'Applied: capture.filter.ignoreAddresses.');
    await expect.poll(status, waitMs).toMatchObject({ flows: 2, ready: true });
    add(1002);
    await expect.poll(events, waitMs).toBe(2);
    await expect.poll(status, waitMs).toMatchObject({ flows: 3 });
    const kernel = ip('netns', 'exec', namespace, 'conntrack', '-L', '-p', 'tcp');
    expect(kernel.match(/ESTABLISHED/g)).toHaveLength(3);
  });

  it('a second daemon names the first one, without a stack trace', async () => {
    await expect.poll(status, waitMs).toMatchObject({ ready: true });
    const { stderr } = spawnSync('ip', daemon.spawnargs.slice(1), { encoding: 'utf8' });
    expect(stderr).toMatch(/could not start: .*Stop the other raftwalld/);
    expect(stderr).not.toContain('stack');
  });

  it('strict: keeps its lease, and so the track file at 1, while it is idle', async () => {
    daemon.kill('SIGKILL');
    await once(daemon, 'exit');
    const file = join(directory, 'config.yaml');
    const vrrp = `{ mode: strict, instance: { group: G1 }, fifo: ${directory}/fifo, trackFile: ${directory}/ready }`;
    const config = readFileSync(file, 'utf8').replace(
      'one,',
      'one, virtualAddresses: [192.0.2.1],',
    );
    writeFileSync(file, `${config}vrrp: ${vrrp}\n`);
    start();
    await expect.poll(status, waitMs).toMatchObject({ ready: true });
    // Several times the length of a lease.
    await sleep(1000);
    await expect.poll(() => readFileSync(`${directory}/ready`, 'utf8').trim()).toBe('1');
  });

  it('leaves in order when the API is asked to end it', async () => {
    await expect.poll(status, waitMs).toMatchObject({ ready: true, active: 'a' });
    const left = new Promise((resolve) => daemon.once('exit', resolve));
    expect(JSON.parse(await send(socket, 'POST', '/v1/shutdown'))).toEqual({ pid: daemon.pid });
    expect(await left).toBe(0);
  });

  it('a flow that is deleted by the API is gone from kernel and table, and may come again', async () => {
    await expect.poll(status, waitMs).toMatchObject({ ready: true, active: 'a' });
    const add = (sport: number): void => {
      const flow = `-I -p tcp -s 10.1.0.1 -d 10.2.0.2 --sport ${sport} --dport 22 --state ESTABLISHED -t 500 -u SEEN_REPLY,ASSURED`;
      ip('netns', 'exec', namespace, 'conntrack', ...flow.split(' '));
    };
    add(1000);
    add(1001);
    await expect.poll(status, waitMs).toMatchObject({ flows: 2 });
    expect(JSON.parse(await send(socket, 'DELETE', '/v1/flows?sport=1000'))).toEqual({
      deleted: 1,
      skipped: 0,
      unconfirmed: [],
    });
    await expect.poll(status, waitMs).toMatchObject({ flows: 1 });
    const left = ip('netns', 'exec', namespace, 'conntrack', '-L', '-p', 'tcp');
    expect(left).toContain('sport=1001');
    expect(left).not.toContain('sport=1000');
    add(1000);
    await expect.poll(status, waitMs).toMatchObject({ flows: 2 });
  });

  it('K16 a mark that is set by the API is in kernel and table, and nothing else has changed', async () => {
    await expect.poll(status, waitMs).toMatchObject({ ready: true, active: 'a' });
    for (const sport of [1000, 1001]) {
      const flow = `-I -p tcp -s 10.1.0.1 -d 10.2.0.2 --sport ${sport} --dport 22 --state ESTABLISHED -t 500 -u SEEN_REPLY,ASSURED`;
      ip('netns', 'exec', namespace, 'conntrack', ...flow.split(' '));
    }
    await expect.poll(status, waitMs).toMatchObject({ flows: 2 });
    const client = new AdminClient(new NodeTransport({ socketPath: socket }));
    expect(await client.markFlows({ sport: 1000 }, 0xffff_fffe)).toBe(1);
    const marked = async (): Promise<unknown[]> => {
      const found: unknown[] = [];
      for await (const flow of client.flows({ mark: 0xffff_fffe })) found.push(flow);
      return found;
    };
    await expect
      .poll(marked, waitMs)
      .toMatchObject([{ original: { sport: 1000 }, state: 'ESTABLISHED', mark: 0xffff_fffe }]);
    const kernel = ip('netns', 'exec', namespace, 'conntrack', '-L', '-p', 'tcp');
    expect(kernel).toMatch(/ESTABLISHED .*sport=1000 .*\[ASSURED\] mark=4294967294/);
    expect(kernel).toMatch(/sport=1001 .*mark=0/);
  });

  it('shows what its log, its Raft member, its checkpoint and its table measure', async () => {
    await expect.poll(status, waitMs).toMatchObject({ ready: true, active: 'a' });
    const metric = async (name: string): Promise<number> => {
      const text = await readText(socket, '/metrics');
      return Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1]);
    };
    for (const name of [
      'raftwall_raft_applied_entries_total',
      'raftwall_raft_elections_won_total',
      'raftwall_log_append_seconds_count',
      'raftwall_log_written_bytes_total',
      'raftwall_checkpoint_batches_total',
      'raftwall_table_bytes',
      'raftwall_raft_loop_delay_seconds_count',
    ]) {
      await expect.poll(() => metric(name), waitMs).toBeGreaterThan(0);
    }
  });

  it('K15 room and hooks: is not ready, and says why, while a flushed ruleset leaves its flows untracked', async () => {
    await expect.poll(status, waitMs).toMatchObject({ ready: true, active: 'a' });
    const add =
      '-I -p udp -s 10.1.0.1 -d 10.2.0.2 --sport 1 --dport 53 -t 500 -u SEEN_REPLY,ASSURED';
    ip('netns', 'exec', namespace, 'conntrack', ...add.split(' '));
    await expect.poll(status, waitMs).toMatchObject({ flows: 1 });
    ip('netns', 'exec', namespace, 'nft', 'flush', 'ruleset');
    ip(
      'netns',
      'exec',
      namespace,
      'iptables',
      ...'-w -t raw -A OUTPUT -o lo -j NOTRACK'.split(' '),
    );
    await expect
      .poll(status, waitMs)
      .toMatchObject({ ready: false, notReadyReason: expect.stringMatching(/tracks no IPv4/) });
    track();
    await expect.poll(status, waitMs).toMatchObject({ ready: true, notReadyReason: null });
  });
});
