import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type Cluster, plan, routeOver, steeredInterfaces, waitOwners } from '../../src/index.ts';
import { addresses, serveOn, trafficOf } from '../support/many-hosts.ts';
import { sharedCluster } from '../support/with-cluster.ts';

const NFT = execFileSync('which', ['nft'], { encoding: 'utf8' }).trim();
const TABLE = 'table netdev raftwall_steering';
/** The check of nft 1.0.9, which no Debian release has. */
const REFUSE_SOCKET = `if [ -S /dev/stdin ]; then echo 'Error: Not a regular file: "/dev/stdin"' >&2; exit 1; fi`;

/** Gives a daemon an nft that runs `script` before it reads its input. @returns the daemon's environment */
function wrapNft(directory: string, script = REFUSE_SOCKET): Record<string, string> {
  const bin = join(directory, 'bin');
  const text = `#!/bin/sh\ncase "$*" in *'-f -') ${script} ;; esac\nexec ${NFT} "$@"\n`;
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, 'new'), text, { mode: 0o755 });
  renameSync(join(bin, 'new'), join(bin, 'nft'));
  return { PATH: `${bin}:${process.env['PATH']}` };
}

const test = sharedCluster({ environment: wrapNft }, (cluster) => cluster.start());

function send({ firewalls: [fw1] }: Cluster, verb: string): Promise<string> {
  const file = join(fw1.directory, 'settings.yaml');
  writeFileSync(file, JSON.stringify({ steering: steeredInterfaces }));
  return fw1.raftwall.command(['config', verb, file]);
}

test("steering that one firewall's kernel refuses is not applied anywhere", async (cluster) => {
  const [fw1, , fw3] = cluster.firewalls;
  const tables = ({ namespace }) => namespace.exec('nft', ['list', 'tables']);
  const owner = fw3.namespace.spawn('nft', ['--interactive']);
  try {
    owner.stdin!.write(`add ${TABLE} { flags owner; }\n`);
    await expect.poll(() => tables(fw3)).toContain(TABLE);
    for (const verb of ['diff', 'apply'])
      await expect(send(cluster, verb)).rejects.toThrow(
        /(?<!, )fw3: steering: the rules do not load: .*not permitted/,
      );
  } finally {
    owner.kill('SIGKILL');
  }
  expect(await fw1.raftwall.command(['config', 'history', '--json'])).toBe('[]\n');
  expect(await tables(fw1)).not.toContain('raftwall');
});

test('all connections open with an nft that refuses a socket as its input', async (cluster) => {
  const servers = addresses('192.168.1.', 20);
  await serveOn(cluster.topology.hostB, servers);
  await send(cluster, 'apply');
  await waitOwners(cluster, cluster.firewalls);
  await routeOver(cluster, cluster.firewalls);
  expect(await trafficOf(cluster.topology.hostA)('connect', servers, 100, 60)).toBe(0);
});

test('a VIP that only keepalived.conf has is steered as a VIP', async (cluster) => {
  const vip = '192.168.1.111';
  const [{ id, namespace }] = cluster.firewalls;
  const file = join(cluster.directory, id, 'run/keepalived.conf');
  const original = readFileSync(file, 'utf8');
  const rules = () => namespace.exec('nft', [`list ${TABLE}`]);
  writeFileSync(file, original.replace(`${plan.virtualRight}/24`, `${vip}/24\n$&`));
  await expect.poll(rules).toContain(vip);
  writeFileSync(file, original);
  await expect.poll(rules).not.toContain(vip);
});

for (const [fault, script, reason] of [
  ['fails', 'exit 1', 'nft failed'],
  ['loads nothing', 'exit 0', 'nft reports no error'],
  ['hangs', 'sleep 10', 'nft has not loaded'],
]) {
  test(`sessions are at risk while nft ${fault}`, async ({ firewalls: [fw1, , fw3] }) => {
    const health = () =>
      expect.poll(async () => (await fw1.raftwall.status()).health, { interval: 300 });
    wrapNft(fw3.directory, script);
    await fw3.namespace.exec('nft', [`delete ${TABLE}`]);
    const message = expect.stringContaining(`fw3 cannot steer: ${reason}`);
    await health().toMatchObject({
      sessionsSafe: false,
      problems: expect.arrayContaining([expect.objectContaining({ message })]),
    });
    wrapNft(fw3.directory);
    await health().toMatchObject({ sessionsSafe: true });
  });
}
