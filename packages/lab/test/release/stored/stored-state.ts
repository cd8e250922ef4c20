import { join } from 'node:path';
import { expect } from 'vitest';
import { type Cluster, waitFor } from '../../../src/index.ts';

/** The replicated state of one member as plain values. */
export interface StoredState {
  readonly flowsMax: number;
  readonly featureLevel: number;
  readonly voters: string[];
  readonly epochs: Record<string, number>;
  readonly activations: object[];
  readonly flows: Record<string, unknown>[];
  readonly expectations: Record<string, unknown>[];
  /** The state of feature level 3. */
  readonly shared?: Record<string, unknown>;
}

/** Waits until every member has applied all committed entries, which a linearizable read does before it answers. */
export async function waitApplied({ firewalls }: Cluster): Promise<void> {
  const read = () =>
    firewalls.map(({ raftwall }) => raftwall.read('/v1/flows?consistency=linearizable&limit=1'));
  const hasExited = () => firewalls.some(({ raftwall }) => !raftwall.running);
  await waitFor('every member has applied the log', () => hasExited() || Promise.all(read()));
  for (const { raftwall } of firewalls) raftwall.assertRunning();
}

/**
 * Reads the checkpoint that a daemon wrote at a graceful stop.
 * @param tree the built checkout whose packages read it
 */
export async function readStoredState(tree: string, dataDirectory: string): Promise<StoredState> {
  const load = (name: string) => import(join(tree, 'packages', name, 'dist/index.js'));
  const { Checkpoint, FlowRecord, FlowTable } = await load('flow-table');
  const { ClusterState } = await load('replicator');
  const table = new FlowTable({}, { nowMs: () => 0 });
  const checkpoint = await Checkpoint.open(join(dataDirectory, 'table'));
  const { meta } = await checkpoint.load(table).finally(() => checkpoint.close());
  const flows: Record<string, unknown>[] = [];
  table.forEachPage(0, table.slotEnd, (slot: number) => {
    const flow = new FlowRecord();
    table.read(slot, flow);
    flows.push(plain(flow));
  });
  const state = ClusterState.decode(meta);
  const groups: { name: string; epoch: number }[] = state.groups();
  return {
    flowsMax: state.flowsMax,
    featureLevel: state.featureLevel,
    voters: state.config.voters,
    epochs: Object.fromEntries(groups.map(({ name, epoch }) => [name, epoch])),
    activations: state.activations.decided,
    flows: sorted(flows),
    expectations: sorted([...state.expectations.values()].map(plain)),
    ...(state.settings && { shared: sharedState(state) }),
  };
}

/**
 * Each firewall's record in `takeovers/`.
 * @param tree the built checkout whose daemon reads it
 */
export async function readTakeovers(tree: string, { firewalls }: Cluster): Promise<unknown[]> {
  const { openTakeoverStore } = await import(
    join(tree, 'packages/daemon/dist/path-checks/takeover-store.js')
  );
  const logger = { warn: (_: object, message: string) => expect.unreachable(message) };
  return firewalls.map((it) => openTakeoverStore(it.dataDirectory, 'default', logger).record);
}

function sharedState({ settings, tokens, sets, steering }) {
  const elements = [...sets.sets].flatMap(([set, { rows }]) =>
    [...rows].map(([key, { value, expiresMs }]) =>
      JSON.stringify([set, key, value, `${expiresMs}`]),
    ),
  );
  const { cookie, members, owners } = steering;
  return {
    settings,
    tokens: tokens.all(),
    elements: elements.sort(),
    steering: { cookie, members, owners },
  };
}

/** The fields that are set, bytes as hexadecimal. Timeouts run down while a daemon runs, so they are rounded to hours. */
function plain(record: object): Record<string, unknown> {
  const fields = Object.entries(record).map(([name, value]) => {
    if (name === 'timeoutSeconds') return ['timeoutHours', Math.round(value / 3600)];
    if (value instanceof Uint8Array)
      return [
        name,
        Buffer.from(value)
          .toString('hex')
          .replace(/(00)+$/, ''),
      ];
    return [name, typeof value === 'object' ? plain(value) : value];
  });
  const isSet = (value: unknown) => value && JSON.stringify(value) !== '{}';
  return Object.fromEntries(fields.filter(([, value]) => isSet(value)));
}

function sorted(records: Record<string, unknown>[]): Record<string, unknown>[] {
  const key = ({ master, family, protocol, originalSource, originalL4 }: Record<string, unknown>) =>
    JSON.stringify([family, protocol, originalSource, originalL4, family ? null : master]);
  return records.sort((a, b) => (key(a) < key(b) ? -1 : 1));
}
