import { existsSync } from 'node:fs';
import { type AdminClient, type NodeStatus, UnreachableError } from '@raftwall/admin-api/client';
import type { DaemonConfig } from '@raftwall/daemon/config';
import { KeepalivedConfError, readKeepalivedSource } from '@raftwall/daemon/keepalived-conf';
import { STEERING_TABLE } from '@raftwall/netlink/constants';
import type { Run } from '../context.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText } from '../output/table.ts';
import { diffOf, type FileChange, FileWriter, keepalivedChanges } from '../setup/file-changes.ts';
import { withoutRaftwall } from '../setup/keepalived-removal.ts';
import { hasVip, inspectMachine, type Machine } from '../setup/machine.ts';
import { confirm } from '../setup/procedure.ts';
import { Services } from '../setup/services.ts';
import { clientOf, usesKeepalived } from '../setup/startup.ts';
import { allOrNothing } from '../setup/undo.ts';
import { moveAside } from './reset.ts';
import { type CommonOptions, readConfig } from './setup.ts';

export interface LeaveOptions extends CommonOptions {
  readonly keepVrrp?: boolean;
}

interface Step {
  readonly text: string;
  /** null if it is left to the operator. */
  readonly run: (() => Promise<unknown>) | null;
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
  return async ({ terminal, json }) => {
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
    const changes = changesOf(config, machine);
    const keepsVrrp = options.keepVrrp === true || (status !== null && !hasOtherFirewalls(status));
    const steps = [
      ...clusterSteps(client, config, status),
      ...machineSteps({ config, machine, services, changes, keepsVrrp }),
    ];
    const [own, left] = [
      steps.filter(({ run }) => run !== null),
      steps.filter(({ run }) => run === null),
    ];
    const plan = `${changes.map(diffOf).join('')}Steps:\n${listText(own)}`;
    if (!json) await terminal.out(plan);
    if (!options.dryRun) await carryOut(own, options.yes ? null : json ? plan : '', terminal.err);
    const outcome = options.dryRun
      ? 'Dry run: nothing was changed.\n'
      : `Done.${left.length > 0 ? ' Next:' : ''}\n${listText(left)}`;
    const files = changes.map((it) => ({ path: it.path, backup: it.backup, diff: diffOf(it) }));
    await terminal.out(
      json
        ? jsonText({
            dryRun: options.dryRun === true,
            files,
            steps: own.map(({ text }) => text),
            next: left.map(({ text }) => text),
          })
        : outcome,
    );
    return EXIT.done;
  };
}

async function carryOut(
  steps: readonly Step[],
  question: string | null,
  write: (text: string) => void,
): Promise<void> {
  if (question !== null) await confirm((text) => write(question + text));
  for (const { run } of steps) await run!();
}

/** @returns null if raftwalld does not run */
async function statusOf(
  client: AdminClient,
  { cluster }: DaemonConfig,
  machine: Machine,
): Promise<NodeStatus | null> {
  try {
    return await client.status();
  } catch (error) {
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

function changesOf(
  config: DaemonConfig,
  { keepalivedFile, keepalivedId }: Machine,
): readonly FileChange[] {
  if (!usesKeepalived(config)) return [];
  try {
    return keepalivedChanges(
      withoutRaftwall(readKeepalivedSource(keepalivedFile, keepalivedId), config.vrrp!),
      keepalivedFile,
      'with-raftwall',
    );
  } catch (cause) {
    if (!(cause instanceof KeepalivedConfError)) throw cause;
    throw new CommandError(
      cause.message,
      "Nothing was changed. Check --keepalived, or remove raftwall's lines by hand.",
      { cause },
    );
  }
}

function clusterSteps(
  client: AdminClient,
  { node: { id }, vrrp, routing, steering, failover }: DaemonConfig,
  status: NodeStatus | null,
): Step[] {
  if (status === null)
    return [
      {
        text: `On another member, if it still lists ${id}: raftwall members remove ${id}`,
        run: null,
      },
    ];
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
      ? [{ text: 'Move the traffic to the other firewalls', run: () => client.drain() }]
      : []),
    { text: `Remove the member ${id}`, run: () => client.changeMembers({ kind: 'remove', id }) },
  ];
}

/** keepalived must not read the track file any more when raftwalld stops. */
function machineSteps({ config, machine, services, changes, keepsVrrp }: Departure): Step[] {
  const service = (text: string, unit: string, ...commands: readonly string[]): Step => ({
    text,
    run:
      services &&
      (async () => {
        for (const it of commands) await services.run(it, unit);
      }),
  });
  const edit = (): Promise<void> =>
    allOrNothing(async (undo) => {
      for (const it of changes) await new FileWriter(undo).apply(it);
    });
  const vrrp = keepsVrrp
    ? service('Reload keepalived', 'keepalived', 'try-reload-or-restart')
    : service(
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
    ...(changes.length > 0
      ? [
          {
            text: `Edit keepalived's files; backups: ${changes.map(({ backup }) => backup).join(', ')}`,
            run: edit,
          },
        ]
      : []),
    ...(usesKeepalived(config) ? [vrrp] : []),
    service('Stop and disable raftwalld', 'raftwalld', 'stop', 'disable'),
    services
      ? {
          text: moved,
          run: () =>
            allOrNothing(
              async (undo) => void (await moveAside(config.node.dataDir, machine.configFile, undo)),
            ),
        }
      : { text: `${moved}: raftwall reset --yes --config ${machine.configFile}`, run: null },
    ...(config.steering
      ? [{ text: `When no router sends traffic here any more: nft '${steering}'`, run: null }]
      : []),
  ];
}

function listText(steps: readonly Step[]): string {
  return steps.map(({ text }, at) => `  ${at + 1}. ${text}\n`).join('');
}
