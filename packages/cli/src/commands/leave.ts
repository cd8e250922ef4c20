import { existsSync } from 'node:fs';
import {
  type AdminClient,
  isWaitingForCluster,
  type NodeStatus,
  UnreachableError,
} from '@raftwall/admin-api/client';
import type { DaemonConfig } from '@raftwall/daemon/config';
import { STEERING_TABLE } from '@raftwall/netlink/constants';
import type { Run } from '../context.ts';
import { statusAfterElection } from '../election-wait.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { moveAside } from '../setup/data-directory.ts';
import type { FileChange } from '../setup/file-changes.ts';
import { ownFilesStep, removalChanges } from '../setup/keepalived-removal.ts';
import { hasVip, inspectMachine, type Machine } from '../setup/machine.ts';
import { readConfig } from '../setup/member-config.ts';
import type { CommonOptions } from '../setup/procedure.ts';
import { removalStep } from '../setup/removal-step.ts';
import { Services } from '../setup/services.ts';
import { clientOf, usesKeepalived } from '../setup/startup.ts';
import { editStep, runSteps, type Step, serviceStep } from '../setup/steps.ts';
import { allOrNothing } from '../setup/undo.ts';

export interface LeaveOptions extends CommonOptions {
  readonly keepVrrp?: boolean;
}

interface Departure {
  readonly config: DaemonConfig;
  readonly machine: Machine;
  readonly services: Services | null;
  readonly changes: readonly FileChange[];
  readonly keepsVrrp: boolean;
}

/** `leave`: takes this machine out of its cluster. After a failure it can be run again. */
export function leave(options: LeaveOptions): Run {
  return async (context) => {
    const machine = await inspectMachine(options);
    if (!existsSync(machine.configFile))
      throw new CommandError(
        `${machine.configFile} does not exist, so this machine is not a member`,
        'If the file is elsewhere, give it with --config.',
      );
    const { config } = await readConfig(machine);
    const client = clientOf(config);
    const status = await statusOf(client, config, machine);
    const services = options.start ? await Services.find(machine.root) : null;
    const changes = removalChanges(config, machine);
    const keepsVrrp = options.keepVrrp === true || (status !== null && !hasOtherFirewalls(status));
    const steps = [
      ...clusterSteps(client, config, status),
      ...machineSteps({ config, machine, services, changes, keepsVrrp }),
    ];
    await runSteps(steps, changes, options, context);
    return EXIT.done;
  };
}

/** @returns null if raftwalld does not run, or has no cluster yet */
async function statusOf(
  client: AdminClient,
  { cluster }: DaemonConfig,
  machine: Machine,
): Promise<NodeStatus | null> {
  try {
    return await statusAfterElection(client);
  } catch (error) {
    if (isWaitingForCluster(error)) return null;
    if (!(error instanceof UnreachableError)) throw error;
    if (!hasVip(machine, cluster.virtualAddresses)) return null;
    throw new CommandError(
      'this firewall has the VIPs, and raftwalld does not answer',
      'Start raftwalld, so that the sessions can move. Or stop keepalived.',
    );
  }
}

function hasOtherFirewalls({ members, node }: NodeStatus): boolean {
  return members.some(({ id, witness }) => id !== node && !witness);
}

function clusterSteps(
  client: AdminClient,
  { node: { id }, vrrp, routing, steering, failover }: DaemonConfig,
  status: NodeStatus | null,
): Step[] {
  if (status === null) return [{ text: removalStep(id), run: null }];
  if (status.members.length === 1 || status.members.every((it) => it.id !== id)) return [];
  if (!status.quorum)
    throw new CommandError(
      'a member cannot leave without a quorum',
      'Bring the other members back. Or stop raftwalld here, and run the command again.',
    );
  const drains =
    !status.witness &&
    hasOtherFirewalls(status) &&
    Boolean(vrrp ?? routing ?? steering ?? failover);
  return [
    ...(drains
      ? [
          {
            text: 'Move the traffic to the other firewalls',
            run: async () => void (await client.drain()),
          },
        ]
      : []),
    { text: `Remove the member ${id}`, run: () => client.changeMembers({ kind: 'remove', id }) },
  ];
}

/** keepalived must not read the track file any more when raftwalld stops. */
function machineSteps({ config, machine, services, changes, keepsVrrp }: Departure): Step[] {
  const vrrp = keepsVrrp
    ? serviceStep(services, 'Reload keepalived', 'keepalived', 'try-reload-or-restart')
    : serviceStep(
        services,
        'Stop and disable keepalived, because it could take the VIPs without the sessions (--keep-vrrp keeps it)',
        'keepalived',
        'stop',
        'disable',
      );
  const moved = `Move ${machine.configFile} and the replicated data aside`;
  // Deleting a table that does not exist would fail the whole command.
  const steering = ['netdev', 'ip', 'ip6']
    .flatMap((family) =>
      ['add', 'delete'].map((verb) => `${verb} table ${family} ${STEERING_TABLE}`),
    )
    .join('; ');
  return [
    ...editStep(changes),
    ...(usesKeepalived(config) ? [vrrp] : []),
    ...ownFilesStep(machine, services),
    serviceStep(services, 'Stop and disable raftwalld', 'raftwalld', 'stop', 'disable'),
    services
      ? {
          text: moved,
          run: () =>
            allOrNothing(
              async (undo) => void (await moveAside(config.node.dataDir, machine.configFile, undo)),
            ),
        }
      : { text: `${moved}: raftwall reset --yes --config ${machine.configFile}`, run: null },
    ...(config.rules?.managed && services ? [unblockStep(services)] : []),
    ...(config.steering
      ? [{ text: `When no router sends traffic here any more: nft '${steering}'`, run: null }]
      : []),
  ];
}

function unblockStep(services: Services): Step {
  const run = async (): Promise<void> => {
    if (await services.isActive('raftwall-rules')) await services.run('stop', 'raftwall-rules');
  };
  return { text: 'Stop raftwall-rules, which blocks forwarding after a boot without rules', run };
}
