import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import {
  breakableCluster,
  type Cluster,
  everyReplicationMode,
  faultFamilies,
  measureFault,
  plan,
  shortcomings,
  type VictimRole,
} from '../../src/index.ts';
import { SEEDED_SOURCE } from '../support/flows.ts';
import { tablesAgree } from '../support/tables.ts';
import { sharedCluster } from '../support/with-cluster.ts';

/** Each outage is just long enough to move the VIPs, if they move. The flood is last, because its flows stay in the kernel for a while. */
const CASES: readonly (readonly [
  family: string,
  fault: string,
  role: VictimRole,
  outageMs?: number,
])[] = [
  ['process', 'frozen-machine', 'active'],
  ['vrrp', 'split-vrrp', 'active', 3000],
  ['member link', 'mute-member', 'active', 6000],
  ['storage', 'failed-sync', 'active', 2000],
  ['host', 'expired-certificate', 'standby', 3000],
  ['kernel state', 'flushed-table', 'standby'],
  ['overload', 'syn-flood', 'active'],
];

/** They take the longest, and the gate has faster tests of cut links, failing disks and expired certificates. */
const leftOut = bySize({ gate: ['member link', 'storage', 'host'], long: [] });

it('every family of faults has a case', () => {
  expect(CASES.map(([family]) => family)).toEqual(Object.keys(faultFamilies));
});

async function deleteFlows(cluster: Cluster): Promise<void> {
  const active = await cluster.waitActive();
  for (const source of [plan.hostA, SEEDED_SOURCE]) {
    await active.namespace.exec('conntrack', ['-D', '-s', source]);
    await tablesAgree(cluster, { source });
  }
}

const step = sharedCluster({ ...breakableCluster, ...everyReplicationMode, tls: true });

for (const [family, name, role, outageMs = 0] of CASES) {
  if (leftOut.includes(family)) continue;
  step(
    `${family}: ${name} of the ${role} firewall costs no session and no flow`,
    async (cluster) => {
      const fault = faultFamilies[family]!.find((one) => one.name === name)!;
      const result = await measureFault(cluster, { fault, mode: 'follow', role, outageMs });
      expect(shortcomings(result), JSON.stringify(result, null, 2)).toEqual([]);
      expect(result.survived).toBe(200);
      await deleteFlows(cluster);
    },
  );
}
