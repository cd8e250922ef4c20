import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { NodeStatus } from '@raftwall/replicator';
import { expect } from 'vitest';
import type { Cluster, Firewall, Traffic } from '../../src/index.ts';
import { diagnose, troubles } from '../support/doctor.ts';
import { sharedCluster } from '../support/with-cluster.ts';

const RAFTWALL = fileURLToPath(new URL('../../../cli/bin/raftwall', import.meta.url));
const soon = { timeout: 8_000, interval: 200 };
/** Read at each start of a daemon. */
const replicationModes = { rules: [] as object[] };
const scenario = sharedCluster({ rules: { ipv6: true }, replicationModes });

function shell({ namespace }: Firewall, script: string): Promise<string> {
  return namespace.exec('sh', ['-e'], { input: script });
}

async function onAll({ firewalls }: Cluster, script: string): Promise<void> {
  await Promise.all(firewalls.map((it) => shell(it, script.replaceAll('$N', `${it.index}`))));
}

async function statusOf({ raftwall }: Firewall): Promise<NodeStatus> {
  return JSON.parse(await raftwall.read('/v1/status'));
}

/**
 * Every member reports problems with all these texts. Without texts, none has a problem.
 * A problem that a planned change still explains does not match: `doctor` names the change in its place.
 */
async function expectProblems({ firewalls }: Cluster, ...texts: readonly string[]): Promise<void> {
  const read = async (firewall: Firewall) => {
    const { problems, sessionsSafe } = (await statusOf(firewall)).health!;
    const lines = problems.map(({ code, message, inProgress }) =>
      inProgress ? `${code} is in progress` : `${code}: ${message}`,
    );
    return { sessionsSafe, problems: lines };
  };
  const expected =
    texts.length === 0
      ? { sessionsSafe: true, problems: [] }
      : {
          sessionsSafe: false,
          problems: expect.arrayContaining(texts.map((it) => expect.stringContaining(it))),
        };
  await Promise.all(firewalls.map((it) => expect.poll(() => read(it), soon).toEqual(expected)));
}

function edit(
  { directory }: Cluster,
  id: string,
  name: string,
  change: (text: string) => string,
): void {
  const file = join(directory, id, 'run', name);
  writeFileSync(file, change(readFileSync(file, 'utf8')));
}

function open(cluster: Cluster): Promise<Traffic> {
  return cluster.openSessions({ sessions: 3 });
}

function explain(cluster: Cluster): Promise<string> {
  return cluster
    .firewall('fw3')
    .raftwall.command(['explain', '--src', '192.168.0.3', '--state', 'ESTABLISHED']);
}

scenario('own addresses, counters and meters are no difference', async (cluster) => {
  await onAll(
    cluster,
    `
    nft -f - <<END
    table inet fw {
      set paid { type ipv4_addr; flags timeout; }
      set seen { type ipv4_addr; flags dynamic; }
      set fixed { type ipv4_addr; elements = { 198.51.100.1 }; }
      set rate { type ipv4_addr; flags dynamic; }
      counter passed { }
      chain pass { type filter hook forward priority 5;
        counter name passed update @rate { ip saddr limit rate over 100000/second } drop
        ip daddr 10.77.0.$N counter
        ip saddr { 10.77.0.1, 10.77.0.2, 10.77.0.3 } counter
        ip saddr @paid accept; ip saddr @fixed accept; ip saddr @seen accept
      }
    }\nEND
    ipset create guests hash:ip timeout 600 counters
    ipset add guests 198.51.100.1
    iptables -A FORWARD -m set --match-set guests src -j ACCEPT
    iptables-legacy -A FORWARD -p udp --dport 9 -j DROP`,
  );
  const traffic = await open(cluster);
  const diagnosis = await diagnose(cluster, cluster.firewall('fw2'));
  expect(troubles(diagnosis)).toEqual([]);
  // No systemd runs in the firewall's namespace.
  expect(diagnosis.findings.filter(({ check }) => check === 'services.boot')).toMatchObject([
    { severity: 'skipped' },
  ]);
  await expectProblems(cluster);
  await traffic.close();
});

for (const name of ['ipv4.ip_forward', 'ipv4.conf.eth1.forwarding', 'ipv6.conf.all.forwarding']) {
  scenario(`G2: a standby without ${name} is not ready`, async (cluster) => {
    const { namespace } = cluster.firewall('fw2');
    await namespace.sysctl({ [`net.${name}`]: 0 });
    await expectProblems(
      cluster,
      `fw2 is not ready: the kernel does not forward packets, because sysctl net.${name} is 0`,
    );
    await namespace.sysctl({ [`net.${name}`]: 1 });
    await expectProblems(cluster);
  });
}

scenario('G3: differing rules are shown, and move nothing', async (cluster) => {
  const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
  await shell(fw1, "nft 'add chain inet fw pass { policy drop; }'");
  await shell(fw2, 'iptables -I FORWARD -p tcp -j DROP');
  await shell(fw3, 'iptables-legacy -R FORWARD 1 -p udp --dport 10 -j DROP');
  await expectProblems(
    cluster,
    'Only on fw1: `chain pass: type filter hook forward priority filter + 5; policy drop;`',
    'rules-differ: The rules of iptables filter differ. Only on fw2: `-A FORWARD -p tcp -j DROP`.',
    'Only on fw3: `-A FORWARD -p udp -m udp --dport 10 -j DROP`',
  );
  expect((await statusOf(fw1)).health).toMatchObject({
    carriers: ['fw1'],
    standbys: ['fw2', 'fw3'],
  });
  const raftwall = `${RAFTWALL} --socket ${fw1.raftwall.socket}`;
  expect(await shell(fw1, `! ${raftwall} drill fw2 2>&1`)).toMatch(
    /^raftwall: nothing was moved.*-p tcp -j DROP/,
  );
  expect(await shell(fw1, `${raftwall} transfer fw1 2>&1`)).toMatch(
    /^raftwall: warning: .*-p tcp -j DROP/m,
  );
  await shell(fw1, "nft 'add chain inet fw pass { policy accept; }'");
  await shell(fw2, 'iptables -D FORWARD 1');
});

scenario('a reload accepts a difference', async (cluster) => {
  edit(
    cluster,
    'fw3',
    'raftwall.yaml',
    (text) => `${text}comparison: { ignore: ["udp --dport * -j DROP"] }\n`,
  );
  process.kill(cluster.firewall('fw3').raftwall.pid, 'SIGHUP');
  await expectProblems(cluster);
});

scenario('G5: status and doctor show a replication rule of one member', async (cluster) => {
  const fw2 = cluster.firewall('fw2');
  const restart = async (rules: object[]): Promise<void> => {
    replicationModes.rules = rules;
    await fw2.stopDaemon();
    fw2.startRaftwall();
    await cluster.waitReady();
  };
  await restart([{ match: { ports: [53] }, mode: 'none' }]);
  const text =
    'replication.rules: fw1, fw3 have []; fw2 has [{"match":{"ports":[53]},"mode":"none"';
  await expectProblems(cluster, `settings-differ: ${text}`);
  expect(troubles(await diagnose(cluster, fw2))).toEqual([
    expect.stringContaining(`members.config: ${text}`),
  ]);
  await restart([]);
  await expectProblems(cluster);
});

scenario('G6: sets that programs or packets fill on the MASTER only are named', async (cluster) => {
  await onAll(
    cluster,
    "nft 'insert rule inet fw pass iifname eth1 ct state new add @seen { ip saddr }'",
  );
  const fill = `nft 'add element inet fw paid { 192.168.0.3 timeout 1h }; add element inet fw fixed { 198.51.100.2 }'
    ipset -exist add guests 198.51.100.3`;
  await shell(cluster.firewall('fw1'), fill);
  await expectProblems(
    cluster,
    'sets-differ: The elements of set inet fw paid differ. Only on fw1: `192.168.0.3`.',
    'set inet fw fixed differ. Only on fw1: `198.51.100.2`.',
    'ipset guests differ. Only on fw1: `198.51.100.3`.',
  );
  const traffic = await open(cluster);
  await expectProblems(cluster, 'set inet fw seen differ. Only on fw1: `192.168.0.3`.');
  expect(await explain(cluster)).toMatch(/survives: +uncertain\. .* The elements of /);
  await onAll(cluster, `${fill}; nft 'add element inet fw seen { 192.168.0.3 }'`);
  await expectProblems(cluster);
  expect(await explain(cluster)).toMatch(/survives: +yes/);
  await traffic.close();
});

scenario('equal rules do not fit a standby whose interface has another name', async (cluster) => {
  const fw2 = cluster.firewall('fw2');
  const rename = async (from: string, to: string) => {
    await shell(fw2, `ip link set ${from} down; ip link set ${from} name ${to} up`);
    edit(cluster, 'fw2', 'keepalived.conf', (text) => text.replaceAll(` ${from}`, ` ${to}`));
    await fw2.keepalived.reload();
  };
  await rename('eth1', 'lan0');
  await expectProblems(cluster, 'rules-differ: ', 'On fw2, eth1 stands for lan0');
  await rename('lan0', 'eth1');
  await expectProblems(cluster);
});

scenario('G4: flows with NAT to a VIP of the MASTER alone are not covered', async (cluster) => {
  const fw1 = cluster.firewall('fw1');
  // The adverts must list the same addresses on all firewalls.
  const block = 'virtual_ipaddress_excluded {\n192.168.1.101/24 dev eth0\n}\n';
  edit(cluster, 'fw1', 'keepalived.conf', (text) =>
    text.replace('virtual_ipaddress {', `${block}$&`),
  );
  await fw1.keepalived.reload();
  await onAll(cluster, 'iptables -t nat -I POSTROUTING -s 192.168.0.3 -j SNAT --to 192.168.1.101');
  const traffic = await open(cluster);
  await expectProblems(
    cluster,
    'vips-differ: The VIP 192.168.1.101 is in keepalived.conf on fw1, but not on fw2 and fw3.',
  );
  expect(await explain(cluster)).toMatch(
    /survives: +no\. The flow has NAT to 192\.168\.1\.101, a VIP/,
  );
  await fw1.raftwall.command(['-R']);
  await expect
    .poll(async () => (await statusOf(fw1)).coverage?.unreplicated['vip-missing'], soon)
    .toBe(3);
  await traffic.close();
});
