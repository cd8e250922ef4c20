import type { DaemonConfig } from '../config/options.ts';
import { stateNames } from '../config/state-names.ts';
import { EXIT, type ExitCode, exitCodeOf } from '../runtime/exit-codes.ts';
import { OfflineError } from './errors.ts';
import { giveToOwner } from './ownership.ts';
import { recover } from './recover.ts';
import { restore } from './restore.ts';

const addOthers =
  'Run `systemctl start raftwalld` here. Then, on one other node at a time, run `systemctl stop raftwalld` and `raftwall reset --yes`, and follow the steps that it prints.';

/** What is to be done to the data directory of a daemon that does not run. */
export type OfflineCommand =
  | { readonly kind: 'restore'; readonly file: string; readonly alone: boolean }
  | { readonly kind: 'recover' };

/** Does it and says in a few lines what came of it: on stdout what was done, on stderr why not. */
export async function runOffline(config: DaemonConfig, command: OfflineCommand): Promise<ExitCode> {
  try {
    process.stdout.write(await carriedOut(config, command));
    return EXIT.ok;
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    return error instanceof OfflineError ? EXIT.usage : exitCodeOf(error);
  }
}

/** Whatever came of it, what was written is the daemon's. */
async function carriedOut(config: DaemonConfig, command: OfflineCommand): Promise<string> {
  try {
    return command.kind === 'recover' ? await recovered(config) : await restored(config, command);
  } finally {
    await giveToOwner(config.node.dataDir, stateNames);
  }
}

async function restored(
  config: DaemonConfig,
  options: { readonly file: string; readonly alone: boolean },
): Promise<string> {
  const { snapshot, recovery } = await restore(config, options);
  const { voters, generation } = recovery.config;
  const next =
    voters.length === 1
      ? addOthers
      : `Restore the same file on each of ${voters.join(', ')}, with the same cluster.members. Then start raftwalld on all of them.`;
  return `restored the snapshot of log index ${snapshot.lastIndex}; voters ${voters.join(', ')}, generation ${generation}\n${next}\n`;
}

async function recovered(config: DaemonConfig): Promise<string> {
  const { config: now, lastIndex, wasTorn } = await recover(config);
  const torn = wasTorn
    ? 'the end of the log was torn by a crash: an acknowledged entry may be missing\n'
    : '';
  return `${torn}${now.voters.join(', ')} is a one-node cluster from log index ${lastIndex}, generation ${now.generation}
${addOthers}
`;
}
