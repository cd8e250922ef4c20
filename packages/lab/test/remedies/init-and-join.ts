import { type Cluster, plan, type Traffic, waitFor } from '../../src/index.ts';
import { KEEPALIVED, type Operator } from './operator.ts';

export const SESSIONS = 50;

/** With an operator's own file, `init` chooses other weights than those of the generated files. */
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
  return `global_defs {\n  vrrp_version 3\n}\n${instances.join('')}`;
}

/** The priorities fall from the first firewall to the last. @returns sessions that have opened before the first `join` */
export async function initAndJoin(
  cluster: Cluster,
  firewalls: readonly Operator[],
): Promise<Traffic> {
  const [first, ...others] = firewalls;
  for (const [at, it] of firewalls.toReversed().entries())
    it.write(KEEPALIVED, keepalivedConf(100 + 10 * at));
  await first.raftwall('init', '--name', 'edge', ...first.own);
  await waitFor(`${first.id} has the VIPs`, () => cluster.holder);
  const traffic = await cluster.openSessions({ sessions: SESSIONS });
  for (const it of others) await it.raftwall('join', await first.token(), ...it.own);
  return traffic;
}
