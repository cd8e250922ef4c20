import { expect, it } from 'vitest';
import {
  breakableCluster,
  type Cluster,
  faultFamilies,
  measureFault,
  plan,
  shortcomings,
  type VictimRole,
} from '../../src/index.ts';
import { SEEDED_SOURCE } from '../support/flows.ts';
import { tablesAgree } from '../support/tables.ts';
import { sharedCluster } from '../support/with-cluster.ts';

/** The flood is last, because its flows stay in the kernel for a while. */
const CASES: readonly (readonly [family: string, fault: string, role: VictimRole])[] = [
  ['process', 'frozen-machine', 'active'],
  ['vrrp', 'split-vrrp', 'active'],
  ['member link', 'mute-member', 'active'],
  ['storage', 'failed-sync', 'active'],
  ['host', 'expired-certificate', 'standby'],
  ['kernel state', 'flushed-table', 'standby'],
  ['overload', 'syn-flood', 'active'],
];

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

const step = sharedCluster({ ...breakableCluster, tls: true });

for (const [family, name, role] of CASES) {
  step(
    `${family}: ${name} of the ${role} firewall costs no session and no flow`,
    async (cluster) => {
      const fault = faultFamilies[family]!.find((one) => one.name === name)!;
      const result = await measureFault(cluster, { fault, mode: 'follow', role });
      expect(shortcomings(result), JSON.stringify(result, null, 2)).toEqual([]);
      expect(result.survived).toBe(200);
      await deleteFlows(cluster);
    },
  );
}
