import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseConfig } from '@raftwall/daemon/config';
import { thisHost } from '@raftwall/daemon/host-checks';
import { type KeepalivedConf, readKeepalivedConf } from '@raftwall/keepalived/conf';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  scriptAccessChecks,
  userChecks,
} from '../../../daemon/src/health/keepalived/keepalived-user-checks.ts';
import { TestNamespace } from '../../../netlink/test/support/namespace.ts';
import { confSummary, dumpSummary, runKeepalived } from '../support/keepalived-dump.ts';
import { directoryWith, FIXTURES } from '../support/keepalived-files.ts';

const RAFTWALL = join(import.meta.dirname, '../../bin/raftwall');
const NOBODY = 65_534;
const plain = readFileSync(join(FIXTURES, 'plain.conf'), 'utf8');

let namespace: TestNamespace;

beforeEach(() => {
  namespace = new TestNamespace('keepalived');
  namespace.run('ip link add eth0 up type veth peer name eth1');
  namespace.run('ip link set eth1 up');
});

afterEach(() => namespace.dispose());

async function expectSameReading(file: string): Promise<KeepalivedConf> {
  const conf = readKeepalivedConf(file, 'fw1');
  const log = await runKeepalived(namespace, file);
  expect(confSummary(conf), log.slice(0, 30).join('\n')).toEqual(dumpSummary(log));
  expect(conf.instances).not.toEqual([]);
  return conf;
}

describe('raftwall reads what the real keepalived dumps', () => {
  it.each([
    ...['plain', 'include', 'no-sync-group', 'oneline-group', 'oneline-unicast-peer'],
    ...['variable-plain', 'templates', 'styles'],
  ])('%s.conf', async (name) => {
    const conf = await expectSameReading(join(directoryWith(), `${name}.conf`));
    expect(conf.remarks).toEqual([]);
  });

  it('a file with mistakes', async () => {
    await expectSameReading(join(directoryWith(), 'mistakes.conf'));
  });

  it('CRLF, also in multi-line definitions', async () => {
    const text = readFileSync(join(FIXTURES, 'templates.conf'), 'utf8').replaceAll('\n', '\r\n');
    const conf = await expectSameReading(join(directoryWith({ crlf: text }), 'crlf'));
    expect(conf.remarks).toEqual([]);
  });

  it('every form of include', async () => {
    const directory = directoryWith({
      main: `vrrp_instance A {
        interface eth0
        virtual_router_id 1
        includew order/*
        virtual_ipaddress {
          includer a/?[0-9].ip
          includem a/[^x]*[[:upper:]].ip
          includeb {b,c/{,d/}}one
          includea link/up
          include with space # comment
          include empty/*.conf
          include */executable
        }
      }`,
      ...{ 'order/B': 'priority 1', 'order/a': 'priority 2', 'order/.z': 'nopreempt' },
      ...{ 'a/x1.ip': '10.0.0.1', 'a/x11.ip': '10.0.0.2', 'a/yZ.ip': '10.0.0.3' },
      ...{ 'a/xZ.ip': '10.0.0.4', bone: '10.0.0.5', 'c/one': '10.0.0.6', 'c/d/one': '10.0.0.7' },
      ...{ 'c/d/up': 'include ../two', 'c/two': '10.0.0.8', two: '10.0.0.9' },
      ...{ 'with space': '10.0.0.10', 'empty/README': '', 'a/executable': '10.0.0.11' },
    });
    symlinkSync('c/d', join(directory, 'link'));
    chmodSync(join(directory, 'a/executable'), 0o755);
    const { instances, remarks } = await expectSameReading(join(directory, 'main'));
    expect(instances[0]?.addresses).toHaveLength(7);
    expect(remarks).toMatchObject([{ text: expect.stringMatching(/main:12: .* is executable$/) }]);
  });

  it.each([
    ['a byte-order mark', `\ufeff${plain}`],
    ['CR as the line end', plain.replaceAll('\n', '\r')],
  ])('but reports %s, which keepalived misreads', async (_, text) => {
    const file = join(directoryWith({ main: text }), 'main');
    const conf = readKeepalivedConf(file);
    const log = await runKeepalived(namespace, file, /no configuration|-< Interf/);
    expect(dumpSummary(log)).not.toEqual(confSummary(conf));
    expect(conf.remarks).toMatchObject([{ severity: 'error' }]);
  });
});

function yamlOf(vrrp: object): string {
  return JSON.stringify({
    cluster: {
      name: 'edge',
      members: [{ id: 'fw1', address: '10.77.0.1:7650' }],
      virtualAddresses: ['192.0.2.1', '198.51.100.1'],
    },
    node: { id: 'fw1' },
    peers: { insecure: true },
    vrrp,
  });
}

/** Runs `raftwall keepalived-config`. @returns The path of its output. */
function generate(directory: string, vrrp: object): string {
  const [config, file] = [join(directory, 'raftwall.yaml'), join(directory, 'generated')];
  writeFileSync(config, yamlOf(vrrp));
  writeFileSync(file, namespace.run(`${RAFTWALL} keepalived-config --config ${config}`));
  return file;
}

describe('keepalived-config', () => {
  beforeEach(() => {
    namespace.run('ip address add 192.0.2.11/24 dev eth1 label eth1:0');
    namespace.run('ip address add 198.51.100.11/24 dev eth0 label eth0wan');
  });

  it.each([
    ['group', 'a#b', 'with space; touch x #!{}*(ü'],
    ['group', '!a{', 'state'],
    ['instance', "@a'$b\\c}", '&|<>~?'],
  ])('keeps the %s %s and the directory %s as text', async (kind, name, folder) => {
    const directory = directoryWith({ [`${folder}/ready`]: '1\n' });
    const [fifo, trackFile] = [join(directory, folder, 'fifo'), join(directory, folder, 'ready')];
    const file = generate(directory, { instance: { [kind]: name }, fifo, trackFile });
    const conf = await expectSameReading(file);
    expect(conf).toMatchObject({
      [`${kind}s`]: [{ name }],
      ...{ fifos: [{ path: fifo }], trackFiles: [{ file: trackFile }], remarks: [] },
    });
    const [program = '', ...args] = conf.scripts[0]?.command ?? [];
    writeFileSync(trackFile, '1\n');
    execFileSync(program, args, { cwd: directory });
    execFileSync('touch', ['-d', '1 minute ago', trackFile]);
    expect(() => execFileSync(program, args, { cwd: directory })).toThrow();
  });

  it('names devices, not address labels, and the owner of the FIFO', async () => {
    const directory = directoryWith();
    chownSync(directory, NOBODY, NOBODY);
    const [fifo, trackFile] = [join(directory, 'fifo'), join(directory, 'ready')];
    const file = generate(directory, { instance: { group: 'G1' }, fifo, trackFile });
    expect(readFileSync(file, 'utf8').match(/interface .*/g)).toEqual([
      'interface eth1',
      'interface eth0',
    ]);
    const log = await runKeepalived(namespace, file);
    expect(log).toContain(` VRRP notify fifo = ${fifo}, uid:gid ${NOBODY}:${NOBODY}`);
  });
});

it("doctor checks the FIFO's owner and the script's user on the real file system", async () => {
  const directory = directoryWith();
  const state = join(directory, 'state');
  mkdirSync(state, 0o700);
  chmodSync(directory, 0o755);
  chownSync(state, NOBODY, NOBODY);
  const [fifo, trackFile] = [join(state, 'fifo'), join(state, 'ready')];
  const { vrrp } = parseConfig(yamlOf({ instance: { group: 'G1' }, fifo, trackFile })).config;
  const findings = async (scriptUser: string, fifoUser: string): Promise<string[]> => {
    const file = join(directory, 'main');
    const globals = `global_defs { script_user ${scriptUser}\nvrrp_notify_fifo ${fifo} ${fifoUser} }`;
    writeFileSync(file, `${globals}\nvrrp_script alive { script "/bin/find ${trackFile}" }`);
    const conf = readKeepalivedConf(file);
    const found = [
      ...(await userChecks(conf, vrrp!, thisHost)),
      ...(await scriptAccessChecks(conf, vrrp!, thisHost)),
    ];
    return found.map(({ severity, check }) => `${severity} ${check.replace('keepalived.', '')}`);
  };
  expect(await findings('root', 'nobody')).toEqual(['ok fifo-user']);
  expect(await findings('nobody', '')).toEqual(['warning fifo-user', 'ok script-user']);
  expect(await findings('daemon', 'daemon')).toEqual(['warning fifo-user', 'error script-user']);
  expect(await findings('no-such', 'no-such')).toEqual(['error fifo-user', 'error script-user']);
});
