import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { AdminApi, NodeRegistry } from '@raftwall/admin-api';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  FakeNode,
  sampleCoverage,
  sampleExpectation,
  sampleFlow,
  sampleStatus,
  silentReport,
} from '../../../admin-api/test/fixtures/fake-node.ts';
import { bySize } from '../../../raft-ts/test/size.ts';
import { flowLine } from '../../src/output/flow-line.ts';
import { drainedStatus } from '../support/drained-status.ts';
import { runMain } from '../support/run-main.ts';

// Processes and schema compilers start slowly on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

const BIN = fileURLToPath(new URL('../../bin/raftwall', import.meta.url));

/** A node behind a real API on a real socket; the program under test is the real one, too. */
const node = new FakeNode();
const fresh = { ...new FakeNode() };
let directory = '';
let socket = '';
let api: AdminApi;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'raftwall-cli-'));
  socket = join(directory, 'raftwall.sock');
  const listen = { host: '127.0.0.1', port: 0 };
  api = new AdminApi(
    { socket, listen, tls: null, tokensFile: null, dashboardFiles: {} },
    { node, registry: new NodeRegistry().registry, config: {}, logger: null },
  );
  await api.start();
});

afterAll(async () => {
  await api.stop();
  await rm(directory, { recursive: true });
});

beforeEach(() => {
  const { current, table, report, refusal } = fresh;
  Object.assign(node, { current, table, report, refusal });
  node.transfers.length = 0;
  node.memberChanges.length = 0;
  node.reconciles.length = 0;
});

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function collect(child: ChildProcess): Promise<Ended> {
  let stdout = '';
  let stderr = '';
  child.stdout?.on('data', (chunk) => {
    stdout += chunk;
  });
  child.stderr?.on('data', (chunk) => {
    stderr += chunk;
  });
  return new Promise((resolve) => {
    child.on('close', (code) => resolve({ code, stdout, stderr }));
  });
}

const start = (...args: string[]) =>
  spawn(BIN, args, { cwd: '/', env: { ...process.env, RAFTWALL_SOCKET: socket } });

/** The gate starts a process only for `status`, for which the executable has a path of its own. */
async function raftwall(...args: string[]): Promise<Ended> {
  if (bySize({ gate: args.includes('status'), long: true })) return collect(start(...args));
  const { code, out, err } = await runMain(socket, args);
  return { code, stdout: out, stderr: err };
}

describe('status', () => {
  it('is a compact table for people', async () => {
    const more = [
      { state: 'active', vrrp: { default: 'MASTER' }, lag: 0, version: '0.3.0' },
      { state: 'standby', vrrp: { default: 'BACKUP' }, lag: 1, version: '0.2.0' },
      { state: 'unknown', connectionError: 'connection refused', lastContactMs: 12_300 },
    ] as const;
    const members = node.current.members.map((member, at) => ({ ...member, ...more[at] }));
    node.current = { ...node.current, members };
    const head = `fw1 carries the traffic. fw2 can take over. It is not known yet whether sessions are protected.

error    fw3 is unreachable. [member-unreachable]
         cause:  ${node.current.health?.problems[0]?.cause}
         remedy: ${node.current.health?.problems[0]?.remedy}

MEMBER  ADDRESS         RAFT      ACTIVE   READY    VRRP     LAG  VERSION  CONNECTION
fw1     10.77.0.1:7650  leader    yes      yes      MASTER   0    0.3.0    ok
fw2     10.77.0.2:7650  follower  no       yes      BACKUP   1    0.2.0    ok
fw3     10.77.0.3:7650  voter     unknown  unknown  unknown  -    -        connection refused; last contact 12 s ago
`;
    expect((await raftwall('status')).stdout).toBe(`${head}
node   fw1 (leader, cluster edge, version 0.3.0)
flows  2 of at most 1048576
`);
    expect(await raftwall('status', '--verbose')).toEqual({
      code: 0,
      stderr: '',
      stdout: `${head}
node     fw1 (leader, cluster edge, version 0.3.0)
ready    yes
quorum   yes
leader   fw1 (term 3)
active   fw1 (epoch 2)
proof    fw2: fresh, last passed 1 s ago with a delay of 2.5 ms
paths    fw1 reports no path checks
vrrp     MASTER (mode follow, track file 1)
flows    2 of at most 1048576
index    commit 120, applied 120, kernel 120
capture  proposed 14, applied 14, oldest uncommitted 0 ms
kernel   5 of 262144 entries, 0 queued, 0 overruns, failures EEXIST 1
`,
    });
  });

  it('--json is the read model, with the option before or behind the command', async () => {
    expect(JSON.parse((await raftwall('status', '--json')).stdout)).toEqual(node.current);
    expect(JSON.parse((await raftwall('--json', 'status')).stdout)).toEqual(node.current);
  });

  it('--wait-ready exits 4 with the reason when the node is not ready in time', async () => {
    node.current = sampleStatus({
      ready: false,
      notReadyReason: 'The kernel is 12 entries behind',
    });
    const { code, stdout, stderr } = await raftwall('status', '--wait-ready', '0.3');
    expect({ code, stdout }).toEqual({ code: 4, stdout: '' });
    expect(stderr).toBe('raftwall: not ready after 0.3 s: The kernel is 12 entries behind\n');
  });

  it('--wait-ready waits until the node is ready', async () => {
    const readiness = [false, false, false, true];
    node.status = () => ({
      ...fresh.current,
      ready: readiness.length > 1 ? readiness.shift() === true : true,
    });
    try {
      expect(await raftwall('status', '--wait-ready', '20')).toMatchObject({ code: 0 });
      expect(readiness).toEqual([true]);
    } finally {
      Reflect.deleteProperty(node, 'status');
    }
  });

  it('--wait-ready exits 3 when nobody answers until the end', async () => {
    const nowhere = join(directory, 'nowhere.sock');
    const { code } = await raftwall('--socket', nowhere, 'status', '--wait-ready', '0.3');
    expect(code).toBe(3);
  });
});

describe('flows', () => {
  it('are lines in the style of conntrack -L', async () => {
    expect((await raftwall('flows')).stdout).toBe(
      'tcp      6 431998 ESTABLISHED src=192.168.0.2 dst=192.168.1.2 sport=40000 dport=22 src=192.168.1.2 dst=192.168.1.100 sport=22 dport=40000 [ASSURED] mark=0 use=1\n' +
        'udp      17 29 src=192.168.0.2 dst=192.168.1.53 sport=5353 dport=53 [UNREPLIED] src=192.168.1.53 dst=192.168.1.100 sport=53 dport=5353 mark=0 use=1\n',
    );
  });

  it('--json is one object a line', async () => {
    const { stdout } = await raftwall('flows', '--json');
    expect(
      stdout
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line)),
    ).toEqual(node.table);
  });

  it('are filtered', async () => {
    const args = '--proto TCP --src 192.168.0.2 --dst 192.168.1.2 --sport 40000 --dport 22';
    await raftwall(
      'flows',
      ...`${args} --state established --zone 0 --mark 0x0 --limit 7`.split(' '),
    );
    expect(node.queries.at(-1)?.query).toEqual({
      proto: 'tcp',
      src: '192.168.0.2',
      dst: '192.168.1.2',
      sport: 40000,
      dport: 22,
      state: 'ESTABLISHED',
      zone: 0,
      mark: 0,
      limit: 7,
    });
  });

  it('of a large table arrive whole', async () => {
    node.table = Array.from({ length: 20_000 }, (_, mark) => sampleFlow({ mark }));
    const { stdout } = await raftwall('flows');
    expect(stdout.trimEnd().split('\n')).toHaveLength(20_000);
  });

  it('--key shows one, and marks or deletes one', async () => {
    const { key } = sampleFlow();
    expect((await raftwall('flows', '--key', key)).stdout).toBe(`${flowLine(sampleFlow())}\n`);
    expect(await raftwall('flows', 'mark', '0x2a', '--key', key)).toMatchObject({
      code: 0,
      stdout: '1 flows marked\n',
    });
    expect(node.table.map(({ mark }) => mark)).toEqual([42, 0]);
    expect(JSON.parse((await raftwall('flows', '--key', key, '--json')).stdout)).toMatchObject({
      mark: 42,
    });
    expect(await raftwall('flows', 'delete', '--key', key)).toMatchObject({ code: 0 });
    expect(node.table).toHaveLength(1);
    const gone = await raftwall('flows', '--key', key);
    expect(gone).toMatchObject({ code: 1, stderr: expect.stringContaining(`no flow ${key}`) });
  });

  it('are marked where they match, with a mark that fits', async () => {
    expect(await raftwall('flows', 'mark', '9', '--proto', 'udp')).toMatchObject({ code: 0 });
    expect(node.table.map(({ mark }) => mark)).toEqual([0, 9]);
    for (const args of [['9'], ['x', '--all'], ['0x100000000', '--all'], ['9', '--limit', '3']]) {
      expect(await raftwall('flows', 'mark', ...args)).toMatchObject({ code: 2 });
    }
  });

  it('end quietly when the reader goes', async () => {
    node.table = Array.from({ length: 20_000 }, (_, mark) => sampleFlow({ mark }));
    const child = start('flows');
    const end = collect(child);
    child.stdout.once('data', () => child.stdout.destroy());
    expect(await end).toMatchObject({ code: 0, stderr: '' });
  });

  it('with a bad filter are refused by the daemon, which names it as it was given', async () => {
    const { code, stderr } = await raftwall('flows', '--src', 'fw1');
    expect(code).toBe(2);
    expect(stderr).toContain(
      'raftwall: --src must be an address or a prefix such as 10.0.0.0/8, not "fw1"',
    );
  });
});

describe('the cluster', () => {
  it('members and activations are tables, or JSON', async () => {
    expect((await raftwall('members')).stdout).toMatch(/^MEMBER .*\nfw1 .*\nfw2 .*\nfw3 .*\n$/);
    expect(JSON.parse((await raftwall('members', '--json')).stdout)).toEqual(node.current.members);
    expect((await raftwall('activations')).stdout).toBe(
      `INDEX  GROUP    EPOCH  NODE  OUTCOME
7      default  2      fw1   accepted
9      default  2      fw2   refused: fw1 holds epoch 2
`,
    );
    const { stdout } = await raftwall('activations', '--json');
    expect(JSON.parse(stdout)).toEqual(node.activations());
  });

  it('verify exits 0 when all is equal and 1 with the counts when not', async () => {
    expect(await raftwall('verify')).toMatchObject({ code: 0 });
    const kernel = {
      place: 'kernel',
      kind: 'missing',
      attributes: [],
      flow: sampleFlow(),
    } as const;
    const differences = [
      kernel,
      { ...kernel, place: 'table', kind: 'different', attributes: ['mark', 'tcp'] } as const,
    ];
    const answered = { answered: true, missing: 1, extra: 0, different: 3, tableRanges: 2 };
    const other = { missing: 0, extra: 1, different: 1 };
    node.report = {
      equal: false,
      reference: 'fw1',
      rangesCompared: 2,
      nodes: [
        { ...silentReport, node: 'fw2', ...answered, table: other, differences },
        { ...silentReport, node: 'fw3' },
      ],
    };
    const line = flowLine(sampleFlow());
    expect(await raftwall('verify')).toEqual({
      code: 1,
      stderr: '',
      stdout: `NODE  KERNEL                  TABLE
fw2   1 missing, 3 different  differs in 2 key ranges: 1 extra, 1 different
fw3   did not answer          -
fw2 kernel missing: ${line}
fw2 table different (mark, tcp): ${line}
fw2 and 4 more
not equal; tables compared with that of fw1, flow by flow in 2 of the 256 key ranges; fw3 did not answer
`,
    });
    const { code, stdout } = await raftwall('verify', '--json');
    expect(code).toBe(1);
    expect(JSON.parse(stdout)).toEqual(node.report);
    expect(node.repairs).toBe(0);
    await raftwall('verify', '--repair');
    expect(node.repairs).toBe(1);
  });

  it('drain exits 0 also if it forbids a reboot', async () => {
    const { vrrp } = drainedStatus();
    node.current = drainedStatus({ vrrp: { ...vrrp!, mode: 'strict' } });
    const { code, stdout } = await raftwall('drain', '--json');
    expect([code, JSON.parse(stdout)]).toMatchObject([
      0,
      { drained: true, reboot: { safe: false } },
    ]);
  });

  it('drain --for passes its duration on, and refuses a bad one', async () => {
    node.current = drainedStatus();
    for (const bad of [['30'], ['0s'], ['8d'], ['1h', '--persistent']])
      expect(await raftwall('drain', '--for', ...bad)).toMatchObject({
        code: 2,
        stderr: expect.stringContaining('--for'),
      });
    expect(node.maintenanceMs).toBeNull();
    expect((await raftwall('drain', '--for', '1h30m')).stdout).toContain('no alerts for 1h30m');
    expect(node.maintenanceMs).toBe(5_400_000);
  });

  it('a refused drain warns against a reboot', async () => {
    node.refuseWith('not-ready', 'no standby');
    expect(await raftwall('drain')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/no standby.*\n.*do not reboot it/),
    });
  });

  it('drain and undrain say what they mean', async () => {
    node.current = drainedStatus();
    expect(await raftwall('drain')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^drained: .*until `raftwall undrain`.*\nok +fw2 carries/),
    });
    expect(node.drained).toBe(true);
    expect(await raftwall('undrain', '--json')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/"drained": ?false/),
    });
    expect(node.drained).toBe(false);
  });

  it('transfer moves leadership, or says why not and what next', async () => {
    expect(await raftwall('transfer', 'fw2')).toMatchObject({
      code: 0,
      stdout: 'fw2 is now the leader\n',
    });
    expect(node.transfers).toEqual(['fw2']);
    node.refuseWith('unknown-member', 'fw9 is not a member');
    const { code, stderr } = await raftwall('transfer', 'fw9');
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: 'raftwall: fw9 is not a member\nList the members with raftwall members.\n',
    });
  });

  it('transfer prints whether the traffic has flowed', async () => {
    node.transferResults = [{ result: 'passed', message: 'Sessions went on.', interfaces: [] }];
    const { stdout } = await raftwall('transfer', 'fw2');
    node.transferResults = [];
    expect(stdout).toBe('fw2 is now the leader\npassed: Sessions went on.\n');
  });

  it('transfer --group moves a traffic group alone', async () => {
    expect(await raftwall('transfer', 'fw2', '--group', 'red')).toMatchObject({
      code: 0,
      stdout: 'fw2 is now active for red\n',
    });
    expect(node.transfers).toContain('red to fw2');
  });

  it('drill prints what was measured, and exits 1 when the traffic is not where it should be', async () => {
    expect(await raftwall('drill')).toEqual({
      code: 0,
      stderr: '',
      stdout: `traffic group default, synthetic flow to 192.168.0.100; times from the start of each move
MOVE        DETECTION  TAKEOVER  FIRST PACKET  INTERRUPTION
fw1 to fw2  12.5 ms    80 ms     31 ms         18.5 ms
fw2 to fw1  20 ms      95 ms     40 ms         -
the traffic is back on the original node
`,
    });
    const json = await raftwall('drill', 'fw2', '--json');
    expect(JSON.parse(json.stdout)).toEqual(node.drilled);
    const before = node.drilled;
    for (const [result, code] of [
      ['passed', 0],
      ['untested', 0],
      ['failed', 1],
    ] as const) {
      const interfaces = [
        { name: 'eth0', family: 'ipv4', sessions: 9, continued: 2, result } as const,
      ];
      node.drilled = { ...before, traffic: { result, message: 'The reason.', interfaces } };
      expect(await raftwall('drill')).toMatchObject({
        code,
        stdout: expect.stringMatching(`eth0 +ipv4 +9 +2 +${result}\n${result}: The reason.\n$`),
      });
    }
    node.drilled = before;
    const remark = 'default was not moved back: fw1 is not ready';
    node.drilled = { ...node.drilled, returned: false, remark, moves: [node.drilled.moves[0]!] };
    expect(await raftwall('drill')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(`note: ${remark}\nthe traffic stays on fw2\n`),
    });
    expect(await raftwall('drill', 'fw2', '--group', 'red', '--stay')).toMatchObject({ code: 0 });
    expect(node.drills.slice(-2)).toEqual([
      { target: null, group: null, returns: true },
      { target: 'fw2', group: 'red', returns: false },
    ]);
    node.refuseWith('not-active', 'fw1 does not carry default; fw2 does: ask there');
    expect(await raftwall('drill')).toMatchObject({
      code: 1,
      stderr:
        'raftwall: fw1 does not carry default; fw2 does: ask there\nRun the command on the active node, which raftwall status names.\n',
    });
  });

  it('members add, promote and remove change the members and print them, or say who leads', async () => {
    const { stdout: listed } = await raftwall('members');
    for (const words of [
      ['add', 'fw4', '10.77.0.4:7400'],
      ['promote', 'fw4'],
      ['remove', 'fw2'],
    ]) {
      expect(await raftwall('members', ...words)).toMatchObject({ code: 0, stdout: listed });
    }
    expect(node.memberChanges).toEqual([
      { kind: 'add', id: 'fw4', address: '10.77.0.4:7400' },
      { kind: 'promote', id: 'fw4' },
      { kind: 'remove', id: 'fw2' },
    ]);
    node.refuseWith('not-leader', 'members are changed on the leader: ask fw2, which leads');
    expect(await raftwall('members', 'remove', 'fw3')).toMatchObject({
      code: 1,
      stderr:
        'raftwall: members are changed on the leader: ask fw2, which leads\nRun the command on the leader, which raftwall status names.\n',
    });
  });

  it('members add --wait says how far the new member has come until it is level', async () => {
    const fw4 = { ...node.current.members[1]!, id: 'fw4', role: 'learner' as const };
    const stages = [
      { ...fw4, matchIndex: null, behind: null, reachable: false, level: false },
      { ...fw4, matchIndex: 60, behind: 60, level: false },
      { ...fw4, matchIndex: 120, behind: 0, level: false },
      { ...fw4, matchIndex: 120, behind: 0, level: true },
    ].map((it) => ({ ...node.current, members: [...node.current.members, it] }));
    // The first looks are for the answer to the change, and for the index to reach.
    const looks = [node.current, node.current, ...stages];
    const status = vi.spyOn(node, 'status').mockImplementation(() => looks.shift() ?? stages[3]!);
    const add = ['members', 'add', 'fw4', '10.77.0.4:7650'];
    const ended = await raftwall(...add, '--wait', '60');
    expect(ended).toMatchObject({ code: 0 });
    expect(ended.stdout).toContain('fw4');
    expect(ended.stderr).toBe(
      'fw4 is not connected yet\nfw4 has the log up to 60 of 120 (50 %, 60 behind)\nfw4 has the log and is loading the flows into its kernel\nfw4 has caught up\n',
    );
    status.mockImplementation(() => stages[1]!);
    expect(await raftwall(...add, '--wait', '0')).toMatchObject({ code: 4 });
    // Leadership has moved: the asked node hears only now and then what the log of fw4 has, and always what fw4 says of itself.
    const unknown = { ...fw4, matchIndex: null, behind: null };
    const elsewhere = [
      { ...unknown, level: false },
      { ...fw4, matchIndex: 118, behind: 0, level: false },
      { ...unknown, level: true },
    ].map((it) => ({ ...node.current, leader: 'fw2', members: [...node.current.members, it] }));
    const looksThen = [node.current, node.current, ...elsewhere];
    status.mockImplementation(() => looksThen.shift() ?? elsewhere[2]!);
    expect(await raftwall(...add, '--wait', '60')).toMatchObject({
      code: 0,
      stderr:
        'fw4 is connected\nfw4 has the log and is loading the flows into its kernel\nfw4 has caught up\n',
    });
    status.mockRestore();
  });

  it.each([
    ['has a vote', { role: 'follower', matchIndex: null, behind: null }, 0],
    ['has the log', { role: 'learner', matchIndex: 120, behind: 0 }, 0],
    ['has not said anything', { role: 'learner', matchIndex: null, behind: null }, 4],
  ] as const)('V10 members add --wait: a witness that %s', async (_, known, code) => {
    const member = { ...node.current.members[1]!, ...known };
    const members = [{ ...member, id: 'w', witness: true, level: false }];
    const status = vi.spyOn(node, 'status').mockReturnValue({ ...node.current, members });
    const words = ['members', 'add', 'w', '10.77.0.4:7650', '--wait', '0'];
    expect(await raftwall(...words)).toMatchObject({ code });
    status.mockRestore();
  });

  it('snapshot save makes a backup that appears only when it is whole', async () => {
    const file = join(directory, 'backup');
    const content = Buffer.alloc(300_000, 'x');
    node.snapshotFile = content;
    expect(await raftwall('snapshot', 'save', file)).toEqual({
      code: 0,
      stderr: '',
      stdout: `snapshot of log index 120, 300000 bytes, members fw1, fw2, fw3, in ${file}\n`,
    });
    expect((await readFile(file)).equals(content)).toBe(true);
    await expect.poll(() => node.backupsOpen).toBe(0);
    // A connection that breaks in the middle must not pass for a backup.
    const openBackup = vi.spyOn(node, 'openBackup').mockImplementation(() => ({
      info: { index: 1, term: 1, bytes: 100, digest: '', members: [] },
      content: (async function* () {
        yield content.subarray(0, 50);
        throw new Error('the disk is damaged');
      })(),
      close: () => undefined,
    }));
    const broken = join(directory, 'broken');
    expect(await raftwall('snapshot', 'save', broken)).toMatchObject({ code: 3 });
    openBackup.mockRestore();
    expect((await readdir(directory)).filter((name) => name.startsWith('broken'))).toEqual([]);
    const nowhere = await raftwall('snapshot', 'save', join(directory, 'no', 'where'));
    expect(nowhere.code).toBe(1);
    expect(nowhere.stderr).toContain('Check that the directory exists');
  });

  it('output that cannot be written is an error', async () => {
    const full = openSync('/dev/full', 'w');
    const env = { ...process.env, RAFTWALL_SOCKET: socket };
    const child = spawn(BIN, ['flows'], { env, stdio: ['ignore', full, 'pipe'] });
    closeSync(full);
    const { code, stderr } = await collect(child);
    expect(code).toBe(1);
    expect(stderr).toContain('ENOSPC');
  });

  it('snapshot save takes the place of no device, pipe or directory', async () => {
    const pipe = join(directory, 'pipe');
    execFileSync('mkfifo', [pipe]);
    for (const other of [pipe, directory]) {
      const { code, stderr } = await raftwall('snapshot', 'save', other);
      expect(code).toBe(1);
      expect(stderr).toContain('is not a regular file');
    }
  });

  it('snapshot, also with create, makes one and says what is in it', async () => {
    for (const command of [['snapshot'], ['snapshot', 'create']]) {
      const { stdout } = await raftwall(...command, '--json');
      expect(JSON.parse(stdout)).toMatchObject({ index: 120, members: ['fw1', 'fw2', 'fw3'] });
    }
  });

  it('recover does nothing until the person is sure', async () => {
    const { code, stderr } = await raftwall('recover');
    expect(code).toBe(2);
    expect(stderr).toContain('To confirm, add --yes');
  });

  it('failovers lists time, outage and cause', async () => {
    const time = new Date(node.history[1]!.atMs!).toISOString();
    expect(
      (await raftwall('failovers')).stdout,
    ).toBe(`TIME                      GROUP    FROM  TO   OUTAGE       CAUSE
-                         default  -     fw2  -            The cause was not recorded.
${time}  default  fw2   fw1  up to 3.3 s  fw2 became unreachable.
`);
    expect(JSON.parse((await raftwall('failovers', '--json')).stdout)).toEqual(node.history);
  });

  it('watch prints events until interrupted', async () => {
    const child = start('watch');
    const end = collect(child);
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    expect((await lines.next()).value).toMatch(/^fw1 carries the traffic\. fw2 can take over\./);
    expect((await lines.next()).value).toBe('error: fw3 is unreachable. [member-unreachable]');
    await expect.poll(() => node.listeners.size).toBe(1);
    node.emit({ atMs: 0, kind: 'leader', message: 'fw2 leads', details: { term: 4 } });
    expect((await lines.next()).value).toBe(
      '1970-01-01T00:00:00.000Z  leader      fw2 leads  term=4',
    );
    child.kill('SIGINT');
    expect(await end).toMatchObject({ code: 0, stderr: '' });
  });
});

describe("conntrackd's verbs", () => {
  it('-i and -e list own flows and those of others, without the timeout', async () => {
    expect((await raftwall('-i')).stdout).toMatch(/^tcp {6}6 ESTABLISHED src=.* use=1\n$/);
    expect((await raftwall('-e', 'ct')).stdout).toMatch(/^udp {6}17 src=.* use=1\n$/);
    expect((await raftwall('-i', 'ct', '-x')).stdout).toMatch(/^<flow><meta .*<\/flow>\n$/);
    expect(await raftwall('-e', 'expect')).toEqual({ code: 0, stdout: '', stderr: '' });
    node.expected = [sampleExpectation(), { ...sampleExpectation(), node: 'fw2' }];
    const line =
      '297 proto=6 src=192.168.1.3 dst=192.168.0.2 sport=0 dport=30001' +
      ' mask-src=255.255.255.255 mask-dst=255.255.255.255 sport=0 dport=65535' +
      ' master-src=192.168.0.2 master-dst=192.168.1.3 sport=5001 dport=21 class=0 helper=ftp\n';
    expect((await raftwall('-i', 'exp')).stdout).toBe(line);
    expect((await raftwall('-e', 'expect')).stdout).toBe(line);
    expect((await raftwall('-i', 'exp', '-x')).stdout).toBe(
      '<flow><layer3 protonum="2" protoname="ipv4">' +
        '<expected><src>192.168.1.3</src><dst>192.168.0.2</dst></expected>' +
        '<mask><src>255.255.255.255</src><dst>255.255.255.255</dst></mask>' +
        '<master><src>192.168.0.2</src><dst>192.168.1.3</dst></master></layer3>' +
        '<layer4 protonum="6" protoname="tcp">' +
        '<expected><sport>0</sport><dport>30001</dport></expected>' +
        '<mask><sport>0</sport><dport>65535</dport></mask>' +
        '<master><sport>5001</sport><dport>21</dport></master></layer4>' +
        '<meta><helper-name>ftp</helper-name><timeout>297</timeout><class>0</class></meta></flow>\n',
    );
    expect((await raftwall('expectations')).stdout).toBe(line + line);
    const { stdout } = await raftwall('expectations', '--json');
    expect(
      stdout
        .trimEnd()
        .split('\n')
        .map((it) => JSON.parse(it)),
    ).toEqual(node.expected);
    node.expected = [];
  });

  it('-c, -R, -B and -n reconcile and wait for it, in silence', async () => {
    for (const verb of ['-c', '-R', '-B', '-n']) {
      expect(await raftwall(verb)).toEqual({ code: 0, stdout: '', stderr: '' });
    }
    await raftwall('-c', 'exp');
    expect(node.reconciles).toEqual(
      ['-c', '-R', '-B', '-n', '-c'].map((verb) => `raftwall ${verb}`),
    );
  });

  it('-f and -t change nothing and say so', async () => {
    for (const args of [['-f'], ['-f', 'internal'], ['-t']]) {
      const { code, stderr } = await raftwall(...args);
      expect(code).toBe(0);
      expect(stderr).toMatch(/^raftwall: nothing was changed, /);
    }
    expect(node.reconciles).toEqual([]);
  });

  it('-s prints statistics of every topic', async () => {
    expect((await raftwall('-s')).stdout).toContain(
      `replicated table:
	current active flows:        2
	limit:                       1048576
	active node:                 fw1
	epoch:                       2

kernel:
	entries:                     5
	limit:                       262144
	in sync with index:          120
	netlink overruns:            0
	commands waiting:            0
	failed with EEXIST:          1

`,
    );
    for (const topic of ['network', 'cache', 'runtime', 'link', 'queue', 'ct']) {
      const { code, stdout } = await raftwall('-s', topic);
      expect({ topic, code }).toEqual({ topic, code: 0 });
      expect(stdout).toContain(':');
    }
    expect((await raftwall('-s', 'expect')).stdout).toMatch(/current active expectations: +1\n/);
  });

  it.each([
    [['-s', 'bogus'], "unknown parameter `bogus' for option `-s'"],
    [['-f', 'ct'], "unknown parameter `ct' for option `-f'"],
    [['-i', 'bogus'], "unknown parameter `bogus' for option `-i'"],
    [['-F'], 'To confirm, add --yes'],
    [['-F', 'exp', '--yes'], "unknown parameter `exp' for option `-F'"],
    [['--yes', '-F', 'exp'], "unknown parameter `exp' for option `-F'"],
    [['-k'], 'This API cannot shut a daemon down'],
    [['--socket', '/nonexistent/s', '-k'], 'cannot be reached'],
    [['-c', '--bogus'], 'unknown option'],
    [['--socket', '/nonexistent/s', '-s'], 'cannot be reached'],
    [['--socket', '/nonexistent/s', '-t'], 'cannot be reached'],
  ])('fail with exactly 1: %j', async (args, message) => {
    const { code, stderr } = await raftwall(...args);
    expect(code).toBe(1);
    expect(stderr).toContain(message);
  });
});

describe('-F', () => {
  it('ends every flow on the active node, if that is meant', async () => {
    expect(await raftwall('-F')).toMatchObject({ code: 1 });
    expect(node.table).toHaveLength(2);
    expect(await raftwall('-F', '--yes')).toMatchObject({
      code: 0,
      stdout: '',
      stderr: 'raftwall: 2 flows deleted on all members\n',
    });
    expect(node.table).toEqual([]);
  });

  it('works on a MASTER that is not active, and names the members that have not confirmed', async (test) => {
    test.onTestFinished(() => void Reflect.deleteProperty(node, 'orderFlows'));
    node.current = sampleStatus({ active: 'fw2', quorum: false });
    Object.assign(node, {
      orderFlows: async () => ({ flows: 2, skipped: 1, unconfirmed: ['fw2'] }),
    });
    expect(await raftwall('-F', '--yes')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('2 flows deleted on fw1\nraftwall: not confirmed by fw2.'),
    });
    expect(await raftwall('flows', 'delete', '--proto', 'tcp')).toEqual({
      code: 0,
      stdout: '2 flows deleted\n',
      stderr: expect.stringMatching(/not confirmed by fw2.*\n.*1 matching .* Use conntrack -D/),
    });
  });

  it('may be consented to before it is said', async () => {
    expect(await raftwall('--yes', '-F')).toMatchObject({ code: 0 });
    expect(node.table).toEqual([]);
  });

  it('elsewhere brings the kernel level with the table, and ends nothing', async () => {
    node.current = sampleStatus({
      active: 'fw2',
      vrrp: { ...node.current.vrrp!, state: 'BACKUP' },
    });
    expect(await raftwall('-F', '--yes')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('fw1 is not the active node'),
    });
    expect(node.reconciles).toEqual(['raftwall -F']);
    expect(node.table).toHaveLength(2);
  });
});

describe('the program', () => {
  it.each([
    [['bogus'], "unknown command 'bogus'"],
    [['stauts'], 'Did you mean status?'],
    [['status', '--bogus'], "unknown option '--bogus'"],
    [['members', 'add', 'fw4'], "missing required argument 'address'"],
    [['members', 'remove'], "missing required argument 'node'"],
    [['transfer'], "missing required argument 'node'"],
    [['transfer', 'a', 'b'], 'too many arguments'],
    [['flows', '--sport', 'x'], '--sport must be a whole number, not x'],
    [['status', '--wait-ready', 'soon'], '--wait-ready needs a number of seconds'],
    [['--socket', '/x', '--url', 'http://x', 'status'], 'cannot be used together'],
    [['--url', 'ftp://x', 'status'], 'not an http: or https: URL'],
    [['--token-file', '/x', 'status'], 'need --url'],
  ])('exits 2 for wrong usage: %j', async (args, message) => {
    const { code, stderr, stdout } = await raftwall(...args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    expect(stderr).toContain(message);
  });

  it('exits 3 when the daemon is not there, and says what to do', async () => {
    const { code, stderr } = await raftwall('--socket', '/nonexistent/s', 'status');
    expect(code).toBe(3);
    expect(stderr).toBe(
      'raftwall: raftwalld cannot be reached at /nonexistent/s: the socket does not exist; is raftwalld running?\n' +
        'Start the service (systemctl start raftwalld) or give its socket with --socket.\n',
    );
  });

  it('works over TCP, and names a token file that is not there', async () => {
    const url = `http://127.0.0.1:${api.port}`;
    expect(JSON.parse((await raftwall('--url', url, 'status', '--json')).stdout).node).toBe('fw1');
    const token = join(directory, 'token');
    await writeFile(token, 'secret\n');
    expect((await raftwall('--url', url, '--token-file', token, 'members')).code).toBe(0);
    const missing = await raftwall('--url', url, '--token-file', '/nonexistent/t', 'members');
    expect(missing).toMatchObject({ code: 1, stderr: expect.stringContaining('/nonexistent/t') });
  });

  it('has no colours where no terminal is', async () => {
    expect((await raftwall('status')).stdout).not.toContain('\u001b');
  });
});

describe('flows limit', () => {
  it('sets how many flows the table may hold, and status shows it', async () => {
    expect(await raftwall('flows', 'limit', '2000000')).toEqual({
      code: 0,
      stdout: 'the flow limit is now 2000000 on all members\n',
      stderr: '',
    });
    expect((await raftwall('status')).stdout).toMatch(/^flows +2 of at most 2000000$/m);
    const { stdout } = await raftwall('flows', 'limit', '3000000', '--json');
    expect(JSON.parse(stdout)).toEqual({ flowsMax: 3_000_000 });
  });

  it('says what is wrong with a limit', async () => {
    expect(await raftwall('flows', 'limit', 'many')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('flows limit must be a whole number, not many'),
    });
    expect(await raftwall('flows', 'limit', '5', '--proto', 'tcp')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('flows limit takes no filter'),
    });
    expect(await raftwall('flows', 'limit', '0')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('flowsMax'),
    });
    expect(node.current.flowsMax).toBe(sampleStatus().flowsMax);
  });
});

describe('flows delete', () => {
  it('ends what the filters match', async () => {
    expect(await raftwall('flows', 'delete', '--proto', 'udp')).toMatchObject({
      code: 0,
      stdout: '1 flows deleted\n',
    });
    expect(node.table.map(({ protocol }) => protocol)).toEqual(['tcp']);
  });

  it('wants a filter or --all', async () => {
    expect(await raftwall('flows', 'delete')).toMatchObject({ code: 2, stdout: '' });
    expect(node.table).toHaveLength(2);
    expect(await raftwall('flows', 'delete', '--all', '--json')).toMatchObject({ code: 0 });
    expect(node.table).toHaveLength(0);
  });

  it('says where to go when this node is not active', async () => {
    node.refuseWith('not-active', 'flows are deleted on the active node');
    const { code, stderr } = await raftwall('flows', 'delete', '--all');
    expect(code).toBe(1);
    expect(stderr).toContain('Run the command on the active node, which raftwall status names.');
  });
});

it('flows without a quorum are those of this node, and it is said', async () => {
  node.current = sampleStatus({ quorum: false });
  const { code, stdout, stderr } = await raftwall('flows', '--json');
  expect({ code, lines: stdout.trimEnd().split('\n').length }).toEqual({ code: 0, lines: 2 });
  expect(stderr).toContain("showing this node's flows");
});

it('activations without a quorum are those that this node knows of, and it is said', async () => {
  node.current = sampleStatus({ quorum: false });
  const { code, stdout, stderr } = await raftwall('activations', '--json');
  expect({ code, list: JSON.parse(stdout) }).toEqual({ code: 0, list: node.activations() });
  expect(stderr).toContain("showing this node's activations");
});

it('config shows what is in force', async () => {
  expect(await raftwall('config')).toMatchObject({ code: 0, stdout: '{}\n' });
});

it('pki makes an authority and certificates without a daemon', async () => {
  const pki = join(directory, 'pki');
  const made = await raftwall('--socket', '/none', 'pki', 'create', pki, 'edge');
  expect(made).toMatchObject({ code: 0, stderr: '' });
  expect(await raftwall('pki', 'issue', pki, 'fw1', '--days', '30', '--json')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`"key": "${pki}/fw1.key"`),
  });
  expect(await raftwall('pki', 'issue', pki, 'fw1')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('fw1.pem exists\nMove it away'),
  });
  expect(await raftwall('pki', 'issue', pki, 'fw2', '--days', 'x')).toMatchObject({ code: 2 });
});

describe('coverage', () => {
  it('status gives the share, and verify the classes with an example and the remedy', async () => {
    node.current = sampleStatus({ coverage: sampleCoverage() });
    node.report = { ...node.report, coverage: sampleCoverage(), replicatedFlowsSafe: true };
    const share =
      '75 % of flows would survive a failover (30 of 40 forwarded flows are replicated)';
    expect((await raftwall('status')).stdout).toContain(`coverage  ${share}`);
    expect(JSON.parse((await raftwall('status', '--json')).stdout).coverage).toEqual(
      sampleCoverage(),
    );
    expect((await raftwall('verify')).stdout).toContain(
      [
        share,
        '10 tcp flows are not replicated. It has NAT to 192.168.1.11.',
        `  example: ${flowLine(sampleFlow())}`,
        '  remedy:  Use a virtual IP.',
      ].join('\n'),
    );
  });

  it('explain passes the filters of flows on, and prints the verdict on each flow', async () => {
    const [flow, none] = [sampleFlow(), { reason: null, cause: null, remedy: null }];
    const lost = { reason: 'protocol', cause: 'The cause.', remedy: 'The remedy.' } as const;
    node.explained = {
      ...{ matched: 3, unanswered: ['fw3'] },
      flows: [
        { flow, survives: false, members: ['fw1'], ...lost },
        { flow, survives: true, members: ['fw1', 'fw2'], ...none },
      ],
    };
    const { code, stdout } = await raftwall(
      'explain',
      '--proto',
      'TCP',
      '--dport',
      '22',
      '--limit',
      '2',
    );
    expect(node.explainQueries).toEqual([{ proto: 'tcp', dport: 22, limit: 2 }]);
    expect([code, ...stdout.trimEnd().split('\n')]).toEqual([
      ...[
        0,
        flowLine(flow),
        '  survives:  no. The cause.',
        '  in kernel: fw1',
        '  remedy:    The remedy.',
      ],
      ...[flowLine(flow), '  survives:  yes', '  in kernel: fw1, fw2'],
      '2 of 3 matching flows are shown. Add filters, or raise --limit.',
      'No answer from fw3.',
    ]);
    expect(JSON.parse((await raftwall('explain', '--json')).stdout)).toEqual(node.explained);
    expect((await raftwall('explain', '--src', '10.0.0.0/33')).stderr).toContain('src');
    expect((await raftwall('explain', '--proto', 'tpc')).stderr).toContain('one of icmp, tcp');
    expect((await raftwall('explain', '--state', 'up')).stderr).toContain('ESTABLISHED');
  });
});
