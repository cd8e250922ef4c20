import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it, vi } from 'vitest';
import { launchBrowser, WatchedPage } from '../../../dashboard/test/support/watched-page.ts';
import { ClusterAuthority } from '../../src/cluster-authority.ts';
import { dropPackets } from '../../src/faults/dropped-packets.ts';
import { type Cluster, type Firewall, ManagedProcess, plan, waitFor } from '../../src/index.ts';
import { PageDoor } from '../../src/page-door.ts';
import { clientOf } from '../support/admin-client.ts';
import { sharedCluster, withCluster } from '../support/with-cluster.ts';

const RAFTWALL = fileURLToPath(new URL('../../../cli/bin/raftwall', import.meta.url));
const RAFTWALLD = fileURLToPath(new URL('../../../daemon/bin/raftwalld', import.meta.url));
const WITHIN_MS = 5000;

const browser = await launchBrowser();
const doors: PageDoor[] = [];
afterAll(async () => {
  await browser.close();
  for (const door of doors) door.close();
});

const test = sharedCluster({
  tls: true,
  replicationModes: { rules: [{ match: { protocols: ['tcp'], ports: [22] }, mode: 'sync' }] },
});

const fileOf = ({ directory }: Firewall, name: string): string => join(directory, 'run', name);

function logOf(firewall: Firewall): Record<string, unknown>[] {
  const lines = readFileSync(fileOf(firewall, 'raftwalld.log'), 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line));
}

/** Runs `raftwall` inside the firewall. It has to answer in time, and its exit code is part of the answer. */
async function raftwall(firewall: Firewall, ...args: string[]) {
  const command = [RAFTWALL, '--socket', firewall.raftwall.socket, ...args];
  const startMs = performance.now();
  const output = await firewall.namespace.exec('sh', [
    '-c',
    '"$@" 2>&1; echo "exit $?"',
    'sh',
    ...command,
  ]);
  expect(performance.now() - startMs, `raftwall ${args[0]}`).toBeLessThan(WITHIN_MS);
  const [text = '', exitCode] = output.split(/exit (\d+)\n$/);
  return { text, exitCode: Number(exitCode) };
}

function doctor(firewall: Firewall) {
  const [config, keepalived] = [
    fileOf(firewall, 'raftwall.yaml'),
    fileOf(firewall, 'keepalived.conf'),
  ];
  return raftwall(firewall, 'doctor', '--config', config, '--keepalived', keepalived);
}

async function untilHealthy(cluster: Cluster): Promise<void> {
  await waitFor('no member reports a problem, and the logs say so', async () => {
    for (const firewall of cluster.powered) {
      const { health } = await clientOf(firewall).status();
      const open = new Set(health!.problems.map(({ code }) => code));
      const log = logOf(firewall);
      const start = log.findLastIndex(({ msg }) => /is up$/.test(String(msg)));
      const logged = new Map<string, boolean>();
      for (const { problem, resolved, member } of log.slice(start)) {
        const code = String(problem ?? resolved ?? '');
        // One reason for a lost member replaces another.
        const key = /^(cluster-name|member(?!-not-ready))-/.test(code) ? 'lost' : code;
        if (code !== '') logged.set(`${key} ${member}`, problem !== undefined);
      }
      for (const [key, isOpen] of logged) if (isOpen) open.add(key.split(' ')[0]!);
      if (open.size > 0) throw new Error(`${firewall.id}: ${[...open]}`);
    }
    return true;
  });
}

let shown: { readonly observer: Firewall; readonly watched: WatchedPage } | null = null;

async function dashboardOf(observer: Firewall): Promise<WatchedPage> {
  if (shown?.observer === observer) return shown.watched;
  await shown?.watched.page.close();
  const door = await PageDoor.open(observer.raftwall.socket);
  doors.push(door);
  shown = { observer, watched: await WatchedPage.open(browser, door.origin) };
  return shown.watched;
}

interface Mistake {
  /** A node that can know. */
  readonly observer: Firewall;
  readonly code: string;
  /** The cause, as every output has to name it. */
  readonly names: RegExp;
  /** The time runs from when it resolves. */
  readonly make: () => Promise<unknown>;
}

/** @returns the text of `status` */
async function expectNamed(
  cluster: Cluster,
  { observer, code, names, make }: Mistake,
): Promise<string> {
  const { page } = await dashboardOf(observer);
  const before = logOf(observer).length;
  const lines = () =>
    logOf(observer)
      .slice(before)
      .filter(({ problem }) => problem === code);
  await make();
  const startMs = performance.now();
  await Promise.all([
    waitFor(`the log has ${code}`, () => lines()[0] ?? null, { timeoutMs: WITHIN_MS }),
    page
      .locator(`[data-problem=${code}] .message`, { hasText: names })
      .waitFor({ timeout: WITHIN_MS }),
  ]);
  cluster.timeline.note(`${code} was named after ${Math.round(performance.now() - startMs)} ms`);
  const line = new RegExp(`${names.source}.*\\[${code}\\]$`, 'm');
  const status = await raftwall(observer, 'status');
  expect(status.text).toMatch(line);
  // The summary may still change, so each try reads both.
  await vi.waitFor(async () => {
    const { health } = await clientOf(observer).status();
    expect(await page.locator('#verdict strong').textContent()).toBe(health!.summary);
  }, WITHIN_MS);
  const diagnosis = await doctor(observer);
  expect(diagnosis.text).toMatch(line);
  if (lines()[0]!['levelName'] === 'error') expect(diagnosis.exitCode).toBe(1);
  expect(lines().map(({ msg }) => msg)).toEqual([expect.stringMatching(names)]);
  expect(await observer.raftwall.metrics()).toContain(`raftwall_problem{code="${code}"`);
  return status.text;
}

/** Runs the daemon of a firewall with an edited copy of its configuration while `check` runs. */
async function withConfig(
  firewall: Firewall,
  edit: (text: string) => string,
  check: (start: () => Promise<unknown>) => Promise<unknown>,
): Promise<void> {
  const file = fileOf(firewall, 'edited.yaml');
  writeFileSync(file, edit(readFileSync(fileOf(firewall, 'raftwall.yaml'), 'utf8')));
  await firewall.stopDaemon();
  const started: ManagedProcess[] = [];
  await check(() => {
    const child = firewall.namespace.spawn(RAFTWALLD, ['--config', file], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    started.push(
      new ManagedProcess(child, { name: 'raftwalld', logFile: fileOf(firewall, 'raftwalld.log') }),
    );
    return waitFor('the daemon answers', () => firewall.raftwall.status());
  });
  await started[0]?.end('SIGKILL');
}

/** Edits keepalived.conf of fw3 and reloads it, and afterwards undoes both. */
async function withKeepalivedConf(
  cluster: Cluster,
  edit: (text: string) => string,
  mistake: Pick<Mistake, 'code' | 'names'>,
): Promise<void> {
  const [fw1, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const file = fileOf(fw3, 'keepalived.conf');
  const make = (): Promise<void> => {
    writeFileSync(file, edit(readFileSync(file, 'utf8')));
    return fw3.keepalived.reload();
  };
  await expectNamed(cluster, { observer: fw1, ...mistake, make });
  expect((await doctor(fw3)).text).toContain(`[${mistake.code}]`);
  fw3.keepalived.configure();
  await fw3.keepalived.reload();
  await untilHealthy(cluster);
}

test('a healthy cluster: every node gives the same answer, and logs how it came up', async (cluster) => {
  await untilHealthy(cluster);
  for (const firewall of cluster.firewalls) {
    // A first proof that is still pending is no problem.
    await expect
      .poll(() => clientOf(firewall).status(), { timeout: 5_000 })
      .toMatchObject({ health: { sessionsSafe: true } });
    const { text } = await raftwall(firewall, 'status');
    expect(text.split('\n')[0]).toBe(
      'fw1 carries the traffic. fw2 and fw3 can take over. Sessions would survive a failure now.',
    );
    expect(text).toMatch(/^fw1 +\S+ +\w+ +yes +yes +MASTER +\d+ +[\d.]+ +ok$/m);
    expect(text).toMatch(/^fw3 +\S+ +\w+ +no +yes +BACKUP +\d+ +[\d.]+ +ok$/m);
  }
  const messages = logOf(cluster.firewall('fw1')).map(({ msg }) => msg);
  expect(messages).toContain('The VRRP state is MASTER');
  expect(messages).toContain(`This firewall has the VIP ${plan.virtualLeft}`);
  expect(logOf(cluster.firewall('fw2')).map(({ msg }) => msg)).toContain('fw1 is the active node');
});

test('wrong cluster name', async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const edit = (text: string): string =>
    text.replace('name: lab', 'name: lba').replace(fw3.dataDirectory, `${fw3.dataDirectory}-new`);
  await withConfig(fw3, edit, async (make) => {
    const names = /fw3 .*its cluster name differs.*fw3 has lba/;
    await expectNamed(cluster, { observer, code: 'cluster-name-mismatch', names, make });
    expect((await clientOf(fw3).readiness()).reason).toBe(
      'No quorum: 1 of 3 voters reachable. fw1: its cluster name differs. fw2: its cluster name differs.',
    );
  });
  fw3.startRaftwall();
  await untilHealthy(cluster);
});

test('certificate from another CA', async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const other = ClusterAuthority.create(join(cluster.directory, 'other-pki')).issue('fw3');
  const own = cluster.authority!.issue('fw3');
  const edit = (text: string): string =>
    text.replace(own.cert, other.cert).replace(own.key, other.key);
  await withConfig(fw3, edit, (make) => {
    const names = /fw3 .*its certificate is from another CA/;
    return expectNamed(cluster, { observer, code: 'member-certificate-untrusted', names, make });
  });
});

test('expired certificate', async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const make = (): Promise<unknown> => {
    cluster.authority!.issue('fw3', 0);
    fw3.startRaftwall();
    return waitFor('the daemon answers', () => fw3.raftwall.status());
  };
  const names = /fw3 .*its certificate has expired/;
  await expectNamed(cluster, { observer, code: 'member-certificate-expired', names, make });
  expect((await raftwall(fw3, 'status')).text).toMatch(/peers\.tls\.cert.*\[certificate-expired\]/);
  cluster.authority!.issue('fw3');
  await untilHealthy(cluster);
});

test('member port blocked one way', async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const blocked: (() => Promise<void>)[] = [];
  const make = async () =>
    blocked.push(await dropPackets(fw3.namespace, [`PREROUTING -p tcp --dport ${plan.peerPort}`]));
  const names = /fw3 connects to this node, but this node cannot connect to 10\.77\.0\.3:7650/;
  await expectNamed(cluster, { observer, code: 'member-one-way', names, make });
  expect((await raftwall(fw3, 'status')).text).toContain(
    'fw1 accepts connections from this node, but',
  );
  await blocked[0]!();
  await untilHealthy(cluster);
});

test('member port blocked both ways', async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const rules = ['--dport', '--sport'].map((side) => `PREROUTING -p tcp ${side} ${plan.peerPort}`);
  const blocked: (() => Promise<void>)[] = [];
  const make = async () => blocked.push(await dropPackets(fw3.namespace, rules));
  const names = /fw3 is unreachable at 10\.77\.0\.3:7650: (no answer|connection timed out)/;
  const status = await expectNamed(cluster, { observer, code: 'member-unreachable', names, make });
  expect(status).toContain('the member port is blocked');
  await blocked[0]!();
  await untilHealthy(cluster);
});

test("a member's address changed", async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const move = (from: number, to: number): Promise<void> =>
    fw3.namespace.ip([
      `address del 10.77.0.${from}/24 dev eth2`,
      `address add 10.77.0.${to}/24 dev eth2`,
    ]);
  await withConfig(
    fw3,
    (text) => text.replace('10.77.0.3:', '10.77.0.33:'),
    (start) => {
      const names =
        /fw3 connects from 10\.77\.0\.33, but is unreachable at its member address 10\.77\.0\.3:7650/;
      const make = () => move(3, 33).then(start);
      return expectNamed(cluster, { observer, code: 'member-address-changed', names, make });
    },
  );
  await move(33, 3);
  fw3.startRaftwall();
  await untilHealthy(cluster);
});

test('keepalived stopped on a standby', async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const names = /keepalived is not running on fw3/;
  // Killed, it leaves no line in the FIFO.
  const make = () => fw3.keepalived.kill();
  const status = await expectNamed(cluster, { observer, code: 'keepalived-stopped', names, make });
  expect(status).toMatch(/^\w+ carries the traffic\. fw\d can take over\./);
  expect((await doctor(fw3)).exitCode).toBe(1);
  await expect(fw3.raftwall.read('/readyz?strict=true')).rejects.toThrow(/503.*keepalived-stopped/);
  fw3.startKeepalived();
  await untilHealthy(cluster);
});

test('keepalived hangs on a standby', async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const pid = Number(readFileSync(fileOf(fw3, 'vrrp.pid'), 'utf8'));
  const make = async () => process.kill(pid, 'SIGSTOP');
  const names = /keepalived hangs on fw3/;
  const status = await expectNamed(cluster, { observer, code: 'keepalived-hung', names, make });
  expect(status).toMatch(/^\w+ carries the traffic\. fw\d can take over\./);
  process.kill(pid, 'SIGCONT');
  await untilHealthy(cluster);
});

test('no track file', (cluster) =>
  withKeepalivedConf(cluster, (text) => text.replace(/^ *track_file [^}]*\}\n/gm, ''), {
    code: 'track-file-unused',
    names: /On fw3, \S+keepalived\.conf does not track \S+ready/,
  }));

test('wrong FIFO path', (cluster) =>
  withKeepalivedConf(cluster, (text) => text.replace('/fifo', '/other-fifo'), {
    code: 'fifo-unused',
    names: /keepalived on fw3 has not opened the FIFO/,
  }));

test('configuration changed on disk', async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const [file, kept] = [fileOf(fw3, 'raftwall.yaml'), fileOf(fw3, 'kept.yaml')];
  copyFileSync(file, kept);
  const make = async () => appendFileSync(file, 'log: { level: debug }\n');
  const names = /On fw3, \S+raftwall\.yaml differs from the running configuration in log\.level/;
  await expectNamed(cluster, { observer, code: 'config-changed', names, make });
  copyFileSync(kept, file);
  await untilHealthy(cluster);
});

test('the rules of mode sync do not act', async (cluster) => {
  const [observer, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
  const make = () => fw3.namespace.ip(['address del 127.0.0.1/8 dev lo']);
  const names = /The rules that hold packets do not act on fw3: /;
  await expectNamed(cluster, { observer, code: 'sync-rules-missing', names, make });
  await fw3.namespace.ip(['address add 127.0.0.1/8 dev lo']);
  await untilHealthy(cluster);
});

test('VRRP blocked', async (cluster) => {
  const observer = cluster.firewall('fw1');
  const standby = cluster.firewalls.findLast((it) => !it.holdsVirtualAddress)!;
  const blocked: (() => Promise<void>)[] = [];
  const make = async () =>
    blocked.push(await dropPackets(standby.namespace, ['PREROUTING -p 112', 'OUTPUT -p 112']));
  const names = /fw\d and fw\d are VRRP MASTER at the same time/;
  await expectNamed(cluster, { observer, code: 'split-brain', names, make });
  await blocked[0]!();
  await untilHealthy(cluster);
});

/** Waits until the last failover in the history of `observer` has this cause. */
async function expectFailover(observer: Firewall, from: Firewall, cause: string, sinceMs: number) {
  const last = await waitFor(
    `a failover with the cause ${cause}`,
    async () => {
      const history = await clientOf(observer).failovers();
      const found = history.find((it) => it.from === from.id && (it.atMs ?? 0) >= sinceMs);
      return found ?? null;
    },
    { timeoutMs: 2 * WITHIN_MS },
  );
  expect(last.cause).toBe(cause);
  expect(last.atMs! + last.durationMs!).toBeLessThanOrEqual(Date.now());
}

test('the history has the time and cause of each move, also after a restart', async (cluster) => {
  const observer = cluster.firewall('fw1');
  const moves: Record<string, (active: Firewall) => Promise<unknown>> = {
    transfer: (active) =>
      active.raftwall.command(['transfer', active.id === 'fw2' ? 'fw3' : 'fw2']),
    drain: (active) =>
      active.raftwall.command(['drain']).then(() => active.raftwall.command(['undrain'])),
    'keepalived-stopped': (active) => active.keepalived.stop(),
  };
  for (const [cause, move] of Object.entries(moves)) {
    const [active, sinceMs] = [await cluster.waitActive(), Date.now()];
    await move(active);
    await expectFailover(observer, active, cause, sinceMs);
    if (!active.keepalived.running) active.startKeepalived();
    await untilHealthy(cluster);
  }
  const standby = cluster.firewalls.findLast((it) => !it.holdsVirtualAddress)!;
  const history = await clientOf(standby).failovers();
  expect(history[0]).toMatchObject({ from: null, to: 'fw1', cause: 'first-start' });
  await standby.stopDaemon();
  standby.startRaftwall();
  await untilHealthy(cluster);
  expect((await clientOf(standby).failovers()).slice(0, history.length)).toEqual(history);
  expect((await raftwall(standby, 'failovers')).text).toMatch(
    /^20\S+Z +default +fw\d +fw\d +up to [\d.]+ s +keepalived stopped on fw\d\.$/m,
  );
});

test('one member dead', async (cluster) => {
  const dead = await cluster.waitActive();
  const observer = cluster.firewalls.find((it) => it !== dead)!;
  const sinceMs = Date.now();
  const names = new RegExp(`${dead.id} is unreachable at`);
  const make = () => dead.powerLoss();
  const status = await expectNamed(cluster, { observer, code: 'member-unreachable', names, make });
  expect(status).toMatch(
    new RegExp(
      `^${dead.id} +\\S+ +voter +unknown +unknown +unknown +- +.*last contact \\d+ s ago$`,
      'm',
    ),
  );
  for (const survivor of cluster.powered) {
    const verified = await raftwall(survivor, 'verify');
    expect(verified.text).toMatch(new RegExp(`^incomplete: ${dead.id} did not answer \\(`, 'm'));
    expect(verified.exitCode).toBe(1);
    expect((await doctor(survivor)).text).toMatch(names);
  }
  await expectFailover(observer, dead, 'node-lost', sinceMs);
});

test('quorum lost', async (cluster) => {
  const dead = await cluster.waitActive();
  const observer = cluster.powered.find((it) => it !== dead)!;
  const make = () => dead.powerLoss();
  const status = await expectNamed(cluster, {
    observer,
    code: 'no-quorum',
    names: /No quorum: /,
    make,
  });
  expect(status).not.toContain(`${dead.id} carries`);
  await expect
    .poll(async () => (await raftwall(observer, 'status')).text, { timeout: WITHIN_MS })
    .toMatch(
      new RegExp(
        `^${observer.id} carries the traffic\\. No standby can take over\\.[^]*No quorum: 1 of 3 voters reachable\\. fw\\d: .+\\. fw\\d: `,
      ),
    );
  const verified = await raftwall(observer, 'verify');
  expect(verified.text).toContain('No quorum: 1 of 3 voters reachable.');
});

test('no log has a stack trace, and every level has its name', async (cluster) => {
  const lines = cluster.firewalls.flatMap(logOf);
  expect(lines.filter(({ levelName }) => typeof levelName !== 'string')).toEqual([]);
  expect(lines.filter((line) => JSON.stringify(line).includes('"stack"'))).toEqual([]);
});

it('in mode strict, the FAULT of a standby is no problem, and its stopped keepalived is', () =>
  withCluster({ mode: 'strict' }, async (cluster) => {
    await untilHealthy(cluster);
    const observer = await cluster.waitActive();
    const standby = cluster.firewalls.find((firewall) => firewall !== observer)!;
    expect((await clientOf(observer).status()).health?.standbys).toHaveLength(2);
    const make = () => standby.keepalived.stop();
    const names = new RegExp(`keepalived is not running on ${standby.id}`);
    await expectNamed(cluster, { observer, code: 'keepalived-stopped', names, make });
  }));
