import type { LoadedConfig } from './config/config-file.ts';
import type { DaemonConfig } from './config/options.ts';
import { EXIT, type ExitCode, exitCodeOf } from './runtime/exit-codes.ts';
import { operatorText } from './runtime/failure-text.ts';
import type { Logger } from './runtime/logger.ts';
import type { SystemdNotifier } from './runtime/systemd-notify.ts';
import { Reloader } from './settings/reloader.ts';

/** A node that runs. */
export interface RunningNode {
  /** Leaves in order (rule V4); resolves when everything is closed. */
  stop(): Promise<void>;
  /** Applies the `config` of a `ReloadPlan`, and reads tokens and certificates again. */
  reload(config?: DaemonConfig): Promise<void>;
  /** The sections that come from the cluster settings. */
  readonly overridden?: readonly string[];
  /** Resolves with the error when the node is unfit to go on, such as by a failed disk; pending as long as it is fit. */
  readonly failed: Promise<Error>;
}

/** Builds and starts everything of one node. */
export type StartNode = (
  config: DaemonConfig,
  logger: Logger,
  file?: string,
) => Promise<RunningNode>;

export interface RunDependencies {
  readonly logger: Logger;
  readonly startNode: StartNode;
  readonly notifier: SystemdNotifier;
  /** Resolves with the name of the signal that asks the daemon to leave. */
  readonly stopSignal: Promise<string>;
  /** Reads and validates the configuration again. */
  readonly load: () => Promise<LoadedConfig>;
  /** Calls back when files are to be read again (SIGHUP). */
  readonly onHangUp: (listener: () => void) => void;
}

/** Runs one node until it is asked to leave or it fails, and leaves in order either way (rule V4). */
export async function run(loaded: LoadedConfig, dependencies: RunDependencies): Promise<ExitCode> {
  const { logger, notifier, load } = dependencies;
  const { config } = loaded;
  let node: RunningNode;
  try {
    node = await dependencies.startNode(config, logger);
  } catch (error) {
    const text = operatorText(error);
    if (text === null) logger.fatal({ err: error }, 'The node could not start');
    else logger.fatal(`The node could not start: ${text}`);
    return exitCodeOf(error);
  }
  await notifier.ready(`Member ${config.node.id} of cluster ${config.cluster.name}`);
  logger.info({ node: config.node.id, cluster: config.cluster.name }, 'The node is up');
  const reloader = new Reloader(loaded, {
    load,
    logger,
    apply: (next) => node.reload(next),
    overridden: () => node.overridden ?? [],
  });
  dependencies.onHangUp(() => void reloader.reload());
  const code = await untilOver(node, dependencies);
  reloader.stop();
  await notifier.stopping();
  return await leave(node, code, logger);
}

async function untilOver(node: RunningNode, dependencies: RunDependencies): Promise<ExitCode> {
  const { logger, stopSignal } = dependencies;
  return await Promise.race([
    stopSignal.then((signal) => {
      logger.info({ signal }, 'Shutting down');
      return EXIT.ok;
    }),
    node.failed.then((error) => {
      logger.fatal({ err: error }, 'The node has failed and is shutting down');
      return exitCodeOf(error);
    }),
  ]);
}

async function leave(node: RunningNode, code: ExitCode, logger: Logger): Promise<ExitCode> {
  try {
    await node.stop();
  } catch (error) {
    logger.fatal({ err: error }, 'The node could not shut down gracefully');
    return code === EXIT.ok ? exitCodeOf(error) : code;
  }
  logger.info('The node has stopped');
  return code;
}
