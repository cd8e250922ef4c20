import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { AdminApi, NodeRegistry } from '@raftwall/admin-api';
import { UnreachableError } from '@raftwall/admin-api/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { FakeNode, sampleFlow } from '../../../admin-api/test/fixtures/fake-node.ts';
import { adviceOn } from '../../src/advice.ts';
import { VERSION } from '../../src/version.ts';
import { runMain } from '../support/run-main.ts';

const node = new FakeNode();
const directory = await mkdtemp(join(tmpdir(), 'raftwall-everyday-'));
const socket = join(directory, 's');
const api = new AdminApi(
  { socket, listen: null, tls: null, tokensFile: null, dashboardFiles: {} },
  { node, registry: new NodeRegistry().registry, config: {}, logger: null },
);
const raftwall = (line: string): ReturnType<typeof runMain> => runMain(socket, line.split(' '));

beforeAll(() => api.start());

afterAll(async () => {
  await api.stop();
  await rm(directory, { recursive: true });
});

it('version names both programs, and its own alone without a daemon', async () => {
  node.current = { ...node.current, version: '0.0.9' };
  expect((await raftwall('version')).out).toBe(`raftwall ${VERSION}\nraftwalld 0.0.9\n`);
  const alone = await raftwall(`version --json --socket ${directory}/none`);
  expect(alone).toMatchObject({ code: 0, err: expect.stringContaining('cannot be reached') });
  expect(JSON.parse(alone.out)).toEqual({ raftwall: VERSION, raftwalld: null });
});

it('members list is members', async () => {
  const listed = await raftwall('members list');
  expect(listed.out).toContain('fw2');
  expect(listed).toEqual(await raftwall('members'));
});

it("flows takes conntrack's short options, and filters on the reply and on NAT", async () => {
  await raftwall(
    'flows -p tcp -s 10.0.0.1 -d 10.0.0.2 -r 10.0.0.3 -q 10.0.0.4 --reply-sport 1 --reply-dport 2 --nat-address ::/0 --nat-port 3',
  );
  expect(node.queries.at(-1)?.query).toEqual({
    ...{ proto: 'tcp', src: '10.0.0.1', dst: '10.0.0.2', natAddress: '::/0', natPort: 3 },
    ...{ replySrc: '10.0.0.3', replyDst: '10.0.0.4', replySport: 1, replyDport: 2 },
  });
  expect(await raftwall('flows --nat-address 10.0.0')).toMatchObject({
    code: 2,
    err: expect.stringContaining('--nat-address must be an address or a prefix'),
  });
});

it('flows --count counts across pages', async () => {
  node.table = Array.from({ length: 500 }, (_, at) => sampleFlow({ mark: at % 2 }));
  node.current = { ...node.current, flows: 500 };
  expect((await raftwall('flows --count')).out).toBe('500\n');
  expect((await raftwall('flows --count --mark 1')).out).toBe('250\n');
  expect(JSON.parse((await raftwall('flows --count -p udp --json')).out)).toEqual({ count: 0 });
});

it('flows list is flows', async () => {
  expect((await raftwall('flows list --count --mark 1')).out).toBe('250\n');
  expect(await raftwall('flows list --limit 2')).toEqual(await raftwall('flows --limit 2'));
});

it.each(['flows -p tpc', 'flows --count --state ESTABLISED', 'flows delete -p tpc'])(
  '%s is a usage error, and not an empty result',
  async (line) => {
    expect(await raftwall(line)).toMatchObject({
      ...{ code: 2, out: '' },
      err: expect.stringContaining('must be one of'),
    });
  },
);

it('the advice is to start raftwalld only if it does not run', () => {
  const advice = (target: string, code?: string): string =>
    adviceOn(new UnreachableError(target, Object.assign(new Error('failed'), { code })));
  expect(advice('/s', 'ENOENT')).toContain('systemctl start');
  expect(advice('/s', 'ABORT_ERR')).toContain('systemctl status');
  expect(advice('/s', 'EACCES')).toContain('sudo');
  expect(advice('https://fw1:7680', 'ECONNREFUSED')).toContain('api.listen');
});

const BIN = fileURLToPath(new URL('../../bin/raftwall', import.meta.url));
const listModules = `process.on('exit', () => require('fs').writeSync(2, process.moduleLoadList.join()));
  process.argv.splice(1, 0, 'raftwall'); require(${JSON.stringify(BIN)})`;

it.each([
  ['--help', 'net'],
  ['status', 'http'],
  ['--json status', 'http'],
])('the program prints %s as main does, without loading node:%s', async (line, slow) => {
  const argv = ['-e', listModules, '--', '--socket', socket, ...line.split(' ')];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, argv);
  expect(stdout).toBe((await raftwall(line)).out);
  expect(stderr.split(',')).toContain('NativeModule fs');
  expect(stderr.split(',')).not.toContain(`NativeModule ${slow}`);
});

it('the program reports a failure of status as main does', async () => {
  const failed = promisify(execFile)(BIN, ['status', '--socket', `${socket}-none`]);
  await expect(failed).rejects.toMatchObject({ code: 3, stdout: '' });
});
