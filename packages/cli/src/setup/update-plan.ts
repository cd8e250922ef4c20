import { type NodeStatus, UnreachableError } from '@raftwall/admin-api/client';
import type { DaemonConfig } from '@raftwall/daemon/config';
import { readSettings } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import type { Machine } from './machine.ts';
import { type Plan, planFirewall, readKeepalived } from './plan.ts';
import { type Peer, placeMember } from './realignment.ts';
import { clientOf, usesKeepalived } from './startup.ts';

const offlineNote =
  'raftwalld does not answer, so the priorities of the other firewalls are unknown. Check raftwall status when it runs.';

/**
 * The plan of `keepalived-update`, and what the operator does after it.
 * @param reloads The command will reload keepalived, which is not safe without the state of the cluster.
 */
export async function planUpdate(
  config: DaemonConfig,
  machine: Machine,
  reloads: boolean,
): Promise<{ readonly plan: Plan; readonly next: readonly string[] }> {
  const { id } = config.node;
  if (!config.kernel.apply)
    throw new CommandError(
      `${id} is in a trial, which leaves keepalived alone`,
      'To go live, run raftwall trial accept.',
    );
  if (!usesKeepalived(config)) {
    const next = 'Run this command on firewalls whose raftwall.yaml has the section vrrp.';
    throw new CommandError(`${id} does not use keepalived`, next);
  }
  if (readKeepalived(machine, id) === null) {
    const next =
      'Name the file with --keepalived, or generate one with raftwall keepalived-config.';
    throw new CommandError(`${machine.keepalivedFile} is missing or has no VIP`, next);
  }
  const status = await clientOf(config)
    .status()
    .catch((error: unknown) => {
      if (error instanceof UnreachableError && !reloads) return null;
      throw error;
    });
  const { bands } = await readSettings(config);
  const place = placeMember((group) => peersOf(status, group));
  const plan = await planFirewall(config, { bands, place, editsStrict: true }, machine, false);
  const behind = config.vrrp!.groups.flatMap(({ name }, i) => {
    const weight = config.vrrp?.mode === 'strict' ? undefined : plan.bands[i]?.weight;
    return peersOf(status, name).filter((it) => weight && it.placement?.weight !== weight);
  });
  const ids = [...new Set(behind.map((it) => it.id))].join(', ');
  return {
    plan: { ...plan, notes: [...plan.notes, ...(status === null ? [offlineNote] : [])] },
    next: ids === '' ? [] : [`Run \`raftwall keepalived-update\` on ${ids}.`],
  };
}

function peersOf(status: NodeStatus | null, group: string): readonly Peer[] {
  if (status === null) return [];
  const active = status.groups.find(({ name }) => name === group)?.active;
  return status.members
    .filter(({ id, witness }) => id !== status.node && !witness)
    .map(({ id, ready, reachable, vrrpPriorities }) => ({
      id,
      isReady: ready === true && reachable === true,
      isActive: id === active,
      placement: vrrpPriorities[group],
    }));
}
