import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NotifySocket } from '../support/notify-socket.ts';
import { slowdown } from '../support/slowdown.ts';
import { UnitFile } from '../support/unit-file.ts';

const REPOSITORY = fileURLToPath(new URL('../../../..', import.meta.url));
const UNIT = join(REPOSITORY, 'deploy/systemd/raftwalld.service');
const RAFTWALL = join(REPOSITORY, 'packages/cli/bin/raftwall');
/** A directory that everybody may enter: the checkout may be root's alone. */
const CODE = '/mnt';
/** Where the daemon finds its state; directories below /tmp would make it warn. */
const STATE = '/srv';
/** nobody and nogroup. */
const SOMEBODY = 65534;
const EXPOSURE_TENTHS_MAX = 21;
const wait = { timeout: 60_000 * slowdown, interval: 100 };

const unit = new UnitFile(UNIT);
const run = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { encoding: 'utf8', stdio: 'pipe' });

/** The system calls that the unit allows. */
function allowedSystemCalls(): Set<string> {
  const allowed = new Set<string>();
  for (const value of unit.all('SystemCallFilter')) {
    const isDenied = value.startsWith('~');
    for (const name of value.replace(/^~/, '').split(' ').flatMap(expandSystemCalls)) {
      if (isDenied) allowed.delete(name);
      else allowed.add(name);
    }
  }
  return allowed;
}

function expandSystemCalls(name: string): string[] {
  if (!name.startsWith('@')) return [name];
  const lines = run('systemd-analyze', 'syscall-filter', name).split('\n').slice(1);
  const members = lines.map((line) => line.trim()).filter((line) => /^@?\w/.test(line));
  return members.flatMap(expandSystemCalls);
}

/** Names in the table that `strace -c` leaves behind. */
function usedSystemCalls(table: string): string[] {
  const rows = table.split('\n').map((line) => line.trim().split(/\s+/));
  const calls = rows.filter(([share, , , count]) => /^\d/.test(share!) && /^\d+$/.test(count!));
  return calls.map((row) => row.at(-1)!).filter((name) => name !== 'total');
}

describe('the systemd unit', () => {
  it(`is exposed by at most ${EXPOSURE_TENTHS_MAX / 10}`, () => {
    const threshold = `--threshold=${EXPOSURE_TENTHS_MAX}`;
    const { status, stdout } = spawnSync(
      'systemd-analyze',
      ['security', '--offline=yes', '--no-pager', threshold, UNIT],
      { encoding: 'utf8' },
    );
    expect(status, stdout.trimEnd().split('\n').at(-1)).toBe(0);
  });

  it('reloads by SIGHUP, after a check of the same file', () => {
    const check = unit.one('ExecStart').replace(' ', ' --check ');
    expect(unit.all('ExecReload').slice(0, 2)).toEqual([check, '/bin/kill -HUP $MAINPID']);
  });

  it('gives the threads the same priorities after a reload as after a start', () => {
    const afterStart = unit.all('ExecStartPost').filter((it) => it.includes('renice'));
    const reset = expect.stringContaining(`renice --priority ${unit.one('Nice')} `);
    expect(unit.all('ExecReload').slice(2)).toEqual([reset, ...afterStart]);
  });

  it('does not restart what a restart does not mend', () => {
    expect(unit.one('RestartPreventExitStatus').split(' ')).toEqual(['64', '74', '78']);
    // systemd.service(5): the setting has no effect on what ExecStartPre= runs.
    expect(unit.all('ExecStartPre').filter((it) => it.includes('raftwalld'))).toEqual([]);
  });
});

describe('raftwalld as the unit starts it', () => {
  const namespace = `rwd${randomBytes(3).toString('hex')}`;
  const inside = (...args: string[]): string => run('ip', 'netns', 'exec', namespace, ...args);
  let directory: string;
  let notify: NotifySocket;
  let daemon: ChildProcess | null = null;

  beforeEach(async () => {
    run('ip', 'netns', 'add', namespace);
    run('ip', '-n', namespace, 'link', 'set', 'lo', 'up');
    inside('iptables', '-w', ...'-A FORWARD -m state --state ESTABLISHED -j ACCEPT'.split(' '));
    inside('iptables', '-w', ...'-t nat -A POSTROUTING -j SNAT --to 192.0.2.1'.split(' '));
    inside('nft', 'table inet fw { set paid { type ipv4_addr; }; }');
    // Loads the module of legacy iptables, as systemd does at boot.
    inside('iptables-legacy', '-w', '-L');
    directory = mkdtempSync(join(tmpdir(), 'raftwall-unit-'));
    chmodSync(directory, 0o755);
    for (const name of ['state', 'run']) {
      mkdirSync(join(directory, name));
      chownSync(join(directory, name), SOMEBODY, SOMEBODY);
    }
    writeFileSync(join(directory, 'raftwall.yaml'), configuration());
    notify = await NotifySocket.open(join(directory, 'notify'));
  });

  afterEach(async () => {
    daemon?.kill('SIGKILL');
    for (const pid of run('ip', 'netns', 'pids', namespace).split('\n').filter(Boolean)) {
      process.kill(Number(pid), 'SIGKILL');
    }
    await notify.close();
    run('ip', 'netns', 'delete', namespace);
    rmSync(directory, { recursive: true });
  });

  function configuration(): string {
    return `cluster: { name: one, members: [{ id: a, address: "127.0.0.1:7650" }], virtualAddresses: ["192.0.2.1"] }
node: { id: a, dataDir: ${STATE} }
peers: { insecure: true }
api: { socket: ${directory}/run/raftwall.sock }
replication: { default: sync }
sets: [{ nft: "inet fw paid" }]
rules: { managed: true }
vrrp:
  instance: { group: G1 }
  fifo: ${STATE}/keepalived/fifo
  trackFile: ${STATE}/keepalived/ready
`;
  }

  /** User, capabilities and read-only file system of the unit, without systemd. */
  function start(): ChildProcess {
    const capabilities = (setting: string): string =>
      `-all,${unit.one(setting).toLowerCase().replaceAll('cap_', '+').replaceAll(' ', ',')}`;
    const script = `
      ${unit.all('ExecStartPre').flatMap(asRoot).join('\n')}
      mount --bind ${REPOSITORY} ${CODE}
      mount --bind ${directory}/state ${STATE}
      mount --bind ${directory}/run ${directory}/run
      mount --bind /proc/sys /proc/sys
      mount -o remount,bind,ro /proc/sys
      mount -o remount,bind,ro /
      umask ${unit.one('UMask')}
      cd /
      exec setpriv --reuid ${SOMEBODY} --regid ${SOMEBODY} --clear-groups \\
        --no-new-privs --inh-caps ${capabilities('AmbientCapabilities')} --ambient-caps ${capabilities('AmbientCapabilities')} \\
        --bounding-set ${capabilities('CapabilityBoundingSet')} \\
        strace -f -c -qq -o ${directory}/run/calls ${CODE}/packages/daemon/bin/raftwalld --config ${directory}/raftwall.yaml 2>${directory}/run/log`;
    const args = ['netns', 'exec', namespace, 'unshare', '--mount', 'sh', '-euc', script];
    const env = { ...process.env, NOTIFY_SOCKET: notify.path, WATCHDOG_USEC: '1000000' };
    daemon = spawn('ip', args, { stdio: ['ignore', 'inherit', 'inherit'], env });
    return daemon;
  }

  /** Those that the unit runs with all privileges. */
  function asRoot(command: string): string[] {
    const [, prefix = '', rest = ''] = /^([-+]*)(.*)$/.exec(command) ?? [];
    if (!prefix.includes('+')) return [];
    return [prefix.includes('-') ? `${rest} 2>/dev/null || true` : rest];
  }

  const status = (): unknown => {
    const asked = spawnSync(
      RAFTWALL,
      ['--socket', `${directory}/run/raftwall.sock`, 'status', '--json'],
      { encoding: 'utf8' },
    );
    return asked.status === 0 ? JSON.parse(asked.stdout) : null;
  };

  it('tells systemd, captures, knows its rules, and leaves in order, with what the unit gives it and no more', async () => {
    const ended = once(start(), 'exit');
    await expect
      .poll(() => notify.messages, wait)
      .toContain('READY=1;STATUS=Member a of cluster one');
    await expect.poll(status, wait).toMatchObject({ ready: true });
    const pid = daemonPid();
    run('env', `MAINPID=${pid}`, 'sh', '-ec', unit.all('ExecStartPost').flatMap(asRoot).join('\n'));
    const threads = readdirSync(`/proc/${pid}/task`).map(Number);
    const sets = threads.filter(
      (it) => readFileSync(`/proc/${pid}/task/${it}/comm`, 'utf8') === 'raftwall-sets\n',
    );
    expect(sets).toHaveLength(1);
    expect(threads.filter((it) => getPriority(it) === -15)).toEqual([pid, ...sets]);
    expect(Number(unit.one('Nice'))).toBeLessThan(getPriority(pid));
    run('ip', '-n', namespace, 'address', 'add', '192.0.2.1/32', 'dev', 'lo');
    appendFileSync(`${directory}/state/keepalived/fifo`, 'GROUP "G1" MASTER 100\n');
    await expect.poll(status, wait).toMatchObject({ active: 'a' });
    const flow =
      '-I -p tcp -s 10.1.0.1 -d 10.2.0.2 --sport 1000 --dport 22 --state ESTABLISHED -t 500 -u SEEN_REPLY,ASSURED';
    inside('conntrack', ...flow.split(' '));
    await expect.poll(status, wait).toMatchObject({ flows: 1 });
    inside('conntrack', '-D', '-p', 'tcp');
    await expect.poll(status, wait).toMatchObject({ flows: 0 });
    inside('conntrack', ...`${flow} --src-nat 192.0.2.1`.split(' '));
    await expect.poll(status, wait).toMatchObject({ flows: 1, ready: true });
    inside('nft', 'delete', 'table', 'ip', 'nat');
    await expect
      .poll(status, wait)
      .toMatchObject({ ready: false, notReadyReason: expect.stringMatching(/no NAT chain/) });
    expect(inside('cat', '/proc/net/ip_tables_names')).toBe('filter\n');
    inside('iptables-legacy', '-w', ...'-t nat -A POSTROUTING -j SNAT --to 192.0.2.1'.split(' '));
    await expect.poll(status, wait).toMatchObject({ ready: true });
    expect(inside('nft', 'list', 'set', 'inet', 'raftwall', 'alive')).toContain('expires');
    changeRules();
    const watchdogs = (): number => notify.messages.filter((it) => it === 'WATCHDOG=1').length;
    await expect.poll(watchdogs, wait).toBeGreaterThan(2);
    process.kill(pid, 'SIGTERM');
    expect(await ended).toEqual([0, null]);
    expect(notify.messages).toContain('STOPPING=1');
    expect(inside('iptables-save', '-t', 'filter')).toContain('ESTABLISHED');
    expect(inside('nft', 'list', 'table', 'inet', 'fw')).toMatch(/10\.0\.0\.9.*chain first/s);
    expect(denied()).toEqual([]);
    expect(logLines().filter((line) => line.includes('nf_conntrack_tcp_be_liberal'))).toHaveLength(
      1,
    );
    const used = usedSystemCalls(readFileSync(`${directory}/run/calls`, 'utf8'));
    expect(used.length).toBeGreaterThan(40);
    const allowed = allowedSystemCalls();
    expect(used.filter((name) => !allowed.has(name))).toEqual([]);
  });

  /** The second change is not confirmed. Its flush leaves the table of iptables. */
  function changeRules(): void {
    const apply = (text: string, ...options: string[]): void => {
      const words = ['--socket', `${directory}/run/raftwall.sock`, 'rules', 'apply', '-'];
      execFileSync(RAFTWALL, [...words, ...options], { input: text, stdio: 'pipe' });
    };
    const table = (chain: string): string =>
      `table inet fw {\n set paid { type ipv4_addr; }\n chain ${chain} { ct state new; }\n}`;
    mkdirSync(join(directory, 'rules.d'));
    writeFileSync(join(directory, 'rules.d/local.nft'), table('first'));
    inside('nft', 'add element inet fw paid { 10.0.0.9 }');
    apply('include "local.nft"', '--yes');
    expect(readFileSync(`${directory}/state/rules/confirmed.nft`, 'utf8')).toContain('first');
    apply(`flush ruleset\n${table('second')}`, '--confirm-within', '1h');
    expect(inside('nft', 'list', 'ruleset')).toMatch(/FORWARD.*10\.0\.0\.9.*second/s);
  }

  /** strace stands between the test and the daemon. */
  function daemonPid(): number {
    const pids = run('ip', 'netns', 'pids', namespace).trim().split('\n');
    const found = pids.find((pid) => {
      const [program = '', ...args] = readFileSync(`/proc/${pid}/cmdline`, 'latin1').split('\0');
      return program.endsWith('node') && args.some((arg) => arg.endsWith('raftwalld'));
    });
    return Number(found);
  }

  function logLines(): string[] {
    return readFileSync(`${directory}/run/log`, 'utf8').trimEnd().split('\n');
  }

  /** What the daemon was not let do, as its log says. */
  function denied(): string[] {
    return logLines().filter((line) => /EACCES|EPERM|EROFS|denied|not permitted/.test(line));
  }
});
