import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { type DaemonConfig, readConfigFile } from '@raftwall/daemon/config';
import { settingsFile } from '@raftwall/daemon/setup';
import type { Run } from '../context.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText } from '../output/table.ts';
import { type Move, moveAside } from '../setup/data-directory.ts';
import { removalStep } from '../setup/removal-step.ts';
import { allOrNothing } from '../setup/undo.ts';

const upSteps = ['Here: raftwall up', 'Delete the moved files.'];

/**
 * `reset`: moves the replicated data of a stopped node aside, so that it can be added again.
 * The rest of the data directory stays: keepalived reads the track files in it, and a MASTER would lose the VIPs without them.
 */
export function reset(file: string, isSure: boolean): Run {
  return async ({ terminal, json }) => {
    if (!isSure) {
      throw new UsageError(
        'reset moves the data of this member aside. To join again, it needs the other firewall of a pair, or a quorum of a larger cluster. To confirm, add --yes',
      );
    }
    const { config } = await readConfigFile(file).catch((cause: Error) => {
      const next = 'Fix the file, or give its path with --config.';
      throw new CommandError(`${file}: ${cause.message}`, next, { cause });
    });
    await requireStopped(config);
    // With only itself in the list, `up` would form a second cluster.
    const usesUp = Boolean(config.peers.secretFile) && config.cluster.members.length > 1;
    const usesTokens = !usesUp && existsSync(settingsFile(config.node.dataDir));
    if (!usesUp && !usesTokens && !config.node.join) {
      const next = `Nothing was changed. Set \`node.join: true\` in ${file}, and try again.`;
      throw new CommandError('without its data, this node could form a second cluster', next);
    }
    let moved: readonly Move[] = [];
    await allOrNothing(async (undo) => {
      moved = await moveAside(config.node.dataDir, usesTokens ? file : null, undo);
    });
    const next = usesUp ? upSteps : (usesTokens ? joinSteps : manualSteps)(config);
    const lines = [
      ...moved.map(({ from, to }) => `Moved ${from} to ${to}`),
      'Done. Next:',
      ...next.map((step, i) => `  ${i + 1}. ${step}`),
    ];
    await terminal.out(json ? jsonText({ moved, next }) : `${lines.join('\n')}\n`);
    return EXIT.done;
  };
}

/** The kernel accepts the connection for a daemon that hangs, too. */
async function requireStopped({ api }: DaemonConfig): Promise<void> {
  const socket = connect(api.socket);
  try {
    await once(socket, 'connect');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ECONNREFUSED') return;
    throw error;
  } finally {
    socket.destroy();
  }
  const next = 'Nothing was changed. Run `systemctl stop raftwalld` first.';
  throw new CommandError(`raftwalld is running: it listens on ${api.socket}`, next);
}

function joinSteps(config: DaemonConfig): readonly string[] {
  const { node } = config;
  const options = [
    `--id ${node.id} --address ${memberAddress(config)}`,
    ...(node.witness ? ['--witness'] : []),
  ];
  return [
    removalStep(node.id),
    'On a working member: raftwall token create',
    `Here: raftwall join ${options.join(' ')}`,
    'If you had edited raftwall.yaml, compare it with the old one. Then delete the moved files.',
  ];
}

function manualSteps(config: DaemonConfig): readonly string[] {
  const { id } = config.node;
  return [
    removalStep(id),
    'Here: systemctl start raftwalld',
    `On a working member: raftwall members add ${id} ${memberAddress(config)} --wait 120`,
    `On a working member: raftwall members promote ${id}`,
    'Delete the moved files.',
  ];
}

/** A node that joins need not list itself. */
function memberAddress({ cluster, node }: DaemonConfig): string {
  return cluster.members.find(({ id }) => id === node.id)?.address.text ?? 'ADDRESS';
}
