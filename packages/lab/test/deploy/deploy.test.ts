import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { applyRuleset, type Namespace, NamespaceSet, plan, waitFor } from '../../src/index.ts';
import { DROP_INVALID_INPUT } from '../../src/ruleset.ts';

const DEPLOY = fileURLToPath(new URL('../../../../deploy/', import.meta.url));

const RAFTWALL = fileURLToPath(new URL('../../../cli/bin/raftwall', import.meta.url));

const RAFTWALL_YAML = (mode: string): string => `
cluster:
  name: edge
  members: [{ id: fw1, address: "10.77.0.1:7650" }]
  virtualAddresses: ["192.168.0.100", "192.168.1.100"]
node: { id: fw1 }
peers: { insecure: true }
vrrp: { mode: ${mode}, instance: { group: G1 } }
`;

/**
 * Sends a SYN-ACK that belongs to no connection to each address, and prints the sender of the first reset.
 * Arguments: the sender's own address, and then the others. Node.js has no raw sockets.
 */
const SEND_EARLY_REPLIES = `
  use Socket qw(:all);
  my ($from, @targets) = map { inet_aton($_) } @ARGV;
  socket(my $raw, AF_INET, SOCK_RAW, IPPROTO_TCP) or die $!;
  for my $to (@targets) {
    my $segment = pack('nnNNCCnnn', 80, 4000, 1, 1, 0x50, 0x12, 1000, 0, 0);
    my $sum = unpack('%32n*', $from . $to . pack('nn', IPPROTO_TCP, 20) . $segment);
    substr($segment, 16, 2) = pack('n', 0xffff - $sum % 0xffff);
    send($raw, $segment, 0, pack_sockaddr_in(0, $to)) or die $!;
  }
  alarm 5;
  recv($raw, my $reset, 100, 0);
  print inet_ntoa(substr($reset, 12, 4));`;

/** A configuration of keepalived without comments and empty lines. */
function statements(text: string): string[] {
  return text.split('\n').filter((line) => !/^\s*(#.*)?$/.test(line));
}

let namespaces: NamespaceSet;
let machine: Namespace;

beforeEach(async () => {
  namespaces = new NamespaceSet();
  machine = await namespaces.create('deploy');
  await machine.ip([
    'link add eth0 type veth peer name wire0',
    'link add eth1 type veth peer name wire1',
    ...['eth0', 'wire0', 'eth1', 'wire1'].map((name) => `link set ${name} up`),
  ]);
});
afterEach(() => namespaces.remove());

/** The rules of one table, without counters and comments. */
async function savedRules(namespace: Namespace, table: string): Promise<string[]> {
  const text = await namespace.exec('iptables-save', ['-t', table]);
  return text
    .split('\n')
    .filter((line) => /^(-A|:\w+ (ACCEPT|DROP))/.test(line))
    .map((line) => line.replace(/ \[.*/, ''));
}

/** Waits until the machine has the left virtual address, or has it no more. */
async function addressBecomes(present: boolean): Promise<void> {
  await waitFor(`the address is ${present ? 'there' : 'gone'}`, async () => {
    const text = await machine.exec('ip', ['-br', 'address', 'show', 'eth1']);
    return text.includes('192.168.0.100') === present ? true : null;
  });
}

describe('what deploy/ offers', () => {
  it.each(['follow', 'lead', 'strict', 'two-groups'])(
    'keepalived accepts %s.conf',
    async (name) => {
      const directory = mkdtempSync(join(tmpdir(), 'raftwall-deploy-'));
      const text = readFileSync(join(DEPLOY, 'keepalived', `${name}.conf`), 'utf8');
      expect(text).toContain('/var/lib/raftwall/keepalived/');
      const file = join(directory, 'keepalived.conf');
      writeFileSync(file, text.replaceAll('/var/lib/raftwall/keepalived', directory));
      for (const [, file] of text.matchAll(/keepalived\/(ready[\w-]*)"/g)) {
        writeFileSync(join(directory, file!), '0\n');
      }
      await machine.exec('keepalived', ['--config-test', '--use-file', file]);
      rmSync(directory, { recursive: true });
    },
  );

  it.each(['follow', 'lead', 'strict'])(
    'raftwall keepalived-config prints %s.conf',
    async (mode) => {
      await machine.ip([
        'address add 192.168.0.11/24 dev eth1',
        'address add 192.168.1.11/24 dev eth0',
      ]);
      const directory = mkdtempSync(join(tmpdir(), 'raftwall-deploy-'));
      const file = join(directory, 'raftwall.yaml');
      writeFileSync(file, RAFTWALL_YAML(mode));
      const text = await machine.exec(RAFTWALL, ['keepalived-config', '--config', file]);
      const offered = readFileSync(join(DEPLOY, 'keepalived', `${mode}.conf`), 'utf8');
      // The files are for the package, whose user this machine may lack.
      const hasUser = spawnSync('id', ['raftwall']).status === 0;
      const expected = hasUser ? offered : offered.replace('/fifo raftwall', '/fifo');
      expect(statements(text)).toEqual(statements(expected));
      rmSync(directory, { recursive: true });
    },
  );

  it('V3 liveness: keepalived gives the address up when nobody renews the track file, and takes it again', {
    tags: ['long'],
  }, async () => {
    await machine.ip([
      'address add 192.168.0.11/24 dev eth1',
      'address add 192.168.1.11/24 dev eth0',
    ]);
    const directory = mkdtempSync(join(tmpdir(), 'raftwall-deploy-'));
    const offered = readFileSync(join(DEPLOY, 'keepalived', 'strict.conf'), 'utf8');
    const file = join(directory, 'keepalived.conf');
    const ready = join(directory, 'ready');
    writeFileSync(file, offered.replaceAll('/var/lib/raftwall/keepalived', directory));
    writeFileSync(ready, '1\n');
    const renew = () => setInterval(() => utimesSync(ready, new Date(), new Date()), 200);
    let renewal = renew();
    const pidFiles = ['pid', 'vrrp_pid', 'bfd_pid'].flatMap((it) => [
      `--${it}`,
      join(directory, it),
    ]);
    const options = ['--dont-fork', '--vrrp', '--log-console', '--use-file', file, ...pidFiles];
    machine.spawn('keepalived', options, { stdio: 'ignore' });
    await addressBecomes(true);
    clearInterval(renewal);
    await addressBecomes(false);
    renewal = renew();
    await addressBecomes(true);
    clearInterval(renewal);
    rmSync(directory, { recursive: true, force: true });
  });

  it('testcase.iptables.sh makes the rules that the lab is tested with', async () => {
    await machine.exec('sh', [join(DEPLOY, 'firewall', 'testcase.iptables.sh')]);
    const other = await namespaces.create('lab');
    await applyRuleset(other, { extra: [`${DROP_INVALID_INPUT} -d ${plan.virtualRight}`] });
    for (const table of ['filter', 'nat']) {
      expect(await savedRules(machine, table)).toEqual(await savedRules(other, table));
    }
    expect(await savedRules(machine, 'filter')).toContain(':FORWARD DROP');
  });

  it('testcase.nft loads, and loads again', async () => {
    const file = join(DEPLOY, 'firewall', 'testcase.nft');
    await machine.exec('nft', ['-f', file]);
    const once = await machine.exec('nft', ['list', 'ruleset']);
    await machine.exec('nft', ['-f', file]);
    expect(await machine.exec('nft', ['list', 'ruleset'])).toBe(once);
    expect(once).toContain('policy drop');
  });

  it.each([
    ['testcase.nft', 'nft', ['-f']],
    ['testcase.iptables.sh', 'sh', []],
  ])(
    'with %s, a reply that reaches the VIP before its flow gets no reset',
    async (file, program, options) => {
      const own = '192.168.1.11';
      const server = await namespaces.create('server');
      await machine.ip([
        `link set wire0 netns ${server.name}`,
        `address add ${own}/24 dev eth0`,
        `address add ${plan.virtualRight}/24 dev eth0`,
      ]);
      await server.ip([`address add ${plan.hostB}/24 dev wire0`, 'link set wire0 up']);
      await machine.exec(program, [...options, join(DEPLOY, 'firewall', file)]);
      const addresses = [plan.virtualRight, own];
      for (const address of addresses) await server.exec('ping', ['-c', '1', '-w', '5', address]);

      const script = ['-e', SEND_EARLY_REPLIES, plan.hostB, ...addresses];
      // The own address must still get such packets: an SSH session that is older than the rules can be INVALID too.
      expect(await server.exec('perl', script)).toBe(own);
    },
  );

  it('sysctl.conf is accepted by the kernel', async () => {
    await machine.exec('sysctl', ['-q', '-p', join(DEPLOY, 'firewall', 'sysctl.conf')]);
    const loose = await machine.exec('sysctl', ['-n', 'net.netfilter.nf_conntrack_tcp_loose']);
    expect(loose.trim()).toBe('0');
  });
});
