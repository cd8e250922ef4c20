import { join } from 'node:path';
import { FlowKeyProbe, OperationWriter } from '@raftwall/flow-table';
import { SetMerge, setId } from '@raftwall/replicator/sets';
import type { SavedPage } from '../../../../replicator/src/base/ports.ts';
import {
  flowsPage,
  keyPages,
  readPages,
} from '../../../../replicator/src/replication/restore/saved-pages.ts';
import { flowOf } from '../../../../replicator/test/support/flows.ts';
import { ChangeStore } from '../../../src/sets/uncommitted/change-store.ts';
import { openMasterStore } from '../../../src/storage/master-store.ts';

export function range(from: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => from + at);
}

/** The flows differ in their source ports. */
export function pageOf(ports: readonly number[]): SavedPage {
  const writer = new OperationWriter();
  for (const sport of ports) writer.create(flowOf({ sport }));
  return flowsPage(writer.view());
}

export function deleteOf(sport: number): SavedPage[] {
  return keyPages('default', [[new FlowKeyProbe().set(flowOf({ sport })).text(), true]]);
}

/** @returns the store, and what a boot gets from it */
export async function openFlows(directory: string) {
  const store = await openMasterStore(directory, { warn: () => {}, error: () => {} });
  const { flows, revoked, tenures } = readPages(await store.readPages(), true);
  const ports = range(1, 200).filter((sport) => flows.find(flowOf({ sport })) >= 0);
  return { store, ports, deletes: revoked.size, tenures };
}

/** @returns the store of a firewall without a quorum, and the operation that it has read for each key */
export function openSets(directory: string) {
  const merge = new SetMerge();
  const warnings: string[] = [];
  const store = new ChangeStore(join(directory, 'uncommitted-sets'), {
    node: 'fw1',
    replicas: [{ id: setId('ipset s', 'hash:ip'), merge, isPolled: false }],
    mark: { index: 1, run: 'run', sequence: 0 },
    isStalled: true,
    warn: (it) => warnings.push(it),
  });
  store.restore('ipset s', merge);
  const changes = merge.changes.keys().map((key) => [key, merge.changes.combined(key)!.tag]);
  return { store, merge, warnings, changes: Object.fromEntries(changes) };
}
