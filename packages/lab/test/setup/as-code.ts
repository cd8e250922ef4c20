import { randomBytes } from 'node:crypto';
import { expect } from 'vitest';
import { type Cluster, plan } from '../../src/index.ts';
import { CONFIG, KEEPALIVED, Operator } from '../remedies/operator.ts';

export const SECRET = 'etc/raftwall/secret';
const secret = randomBytes(32).toString('hex');

/** The one file of all firewalls. @param network The first three bytes of the member link. */
export function sharedFile(count: number, { network = '10.77.0', more = '' } = {}): string {
  const members = Array.from(
    { length: count },
    (_, at) => `    - { id: fw${at + 1}, address: ${network}.${at + 1} }\n`,
  );
  return `cluster:
  name: edge
  members:
${members.join('')}peers: { secretFile: /${SECRET} }
api: { listen: 0.0.0.0 }
vrrp: { instance: { group: G1 } }
${more}`;
}

function keepalivedConf(priority: number): string {
  const instances = [plan.virtualRight, plan.virtualLeft].map(
    (vip, n) => `vrrp_instance VI_${n} {
  state BACKUP
  interface eth${n}
  advert_int 0.3
  virtual_router_id 6${n}
  priority ${priority}
  virtual_ipaddress {
    ${vip}/24
  }
}
`,
  );
  const group = 'vrrp_sync_group G1 {\n  group {\n    VI_0\n    VI_1\n  }\n}\n';
  return `global_defs {\n  vrrp_version 3\n}\n${group}${instances.join('')}`;
}

export function writeFiles(machine: Operator, file: string): void {
  machine.write(CONFIG, file);
  machine.write(SECRET, `${secret}\n`, 0o600);
}

/** A firewall as the operator's automation leaves it before `up`. The priorities fall with the index. */
export function described(cluster: Cluster, index: number, file: string): Operator {
  const machine = new Operator(cluster, index);
  writeFiles(machine, file);
  machine.write(KEEPALIVED, keepalivedConf(160 - 10 * index));
  return machine;
}

export async function up(machine: Operator, ...more: readonly string[]) {
  return JSON.parse(
    await machine.raftwall('up', '--root', machine.root, '--yes', '--json', ...more),
  );
}

export const upAll = (machines: readonly Operator[], ...more: readonly string[]) =>
  Promise.all(machines.map((it) => up(it, ...more)));

export const stderrOf = (command: Promise<unknown>): Promise<string> =>
  command.then(
    () => 'it succeeded',
    (error) => `${error.exitCode}: ${error.stderr}`,
  );

export async function expectGreen(machines: readonly Operator[]): Promise<void> {
  for (const it of machines) {
    const troubles = async () => {
      const { health, members } = await it.client.status();
      const voters = members.filter(({ role }) => role !== 'learner').length;
      return {
        voters,
        safe: health.sessionsSafe,
        problems: health.problems.map((it) => it.message),
      };
    };
    await expect
      .poll(troubles, { interval: 300, timeout: 60_000 })
      .toEqual({ voters: machines.length, safe: true, problems: [] });
  }
}

export async function expectNoChange(
  machines: readonly Operator[],
  ...more: readonly string[]
): Promise<void> {
  const unchanged = { changed: false, state: 'member', actions: [], files: [], next: [] };
  expect(await upAll(machines, ...more)).toMatchObject(machines.map(() => unchanged));
}

export const pidOf = (machine: Operator): string => machine.read('run/raftwalld.main');
