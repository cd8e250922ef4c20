import { resolve } from 'node:path';
import { KeepalivedConfigError } from '@raftwall/keepalived';
import { CommanderError } from 'commander';
import { certificateFiles, TERM_REMEDY, termTroubles } from './config/certificate-terms.ts';
import { type LoadedConfig, readConfigFile, readConfigText } from './config/config-file.ts';
import { offLoop } from './config/config-thread.ts';
import { ConfigError } from './config/fault.ts';
import { listenWarnings } from './config/listen-address.ts';
import { hasRaftLog } from './config/machine-defaults.ts';
import { checkNamedFiles } from './config/named-files.ts';
import type { DaemonConfig } from './config/options.ts';
import { withSettingsCopy } from './config/settings-copy.ts';
import type { OfflineCommand } from './offline/command.ts';
import { repairCredentials } from './pki/credentials.ts';
import { createDaemonProgram } from './program.ts';
import { type RunDependencies, run, type StartNode } from './run.ts';
import { EXIT, type ExitCode, exitCodeOf } from './runtime/exit-codes.ts';
import { operatorText } from './runtime/failure-text.ts';
import { isJournal, printProblem } from './runtime/journal.ts';
import { markLease } from './runtime/lease-marker.ts';
import { createLogger, type Logger } from './runtime/logger.ts';
import { takeProcessName } from './runtime/process-name.ts';
import { captureRuntimeWarnings } from './runtime/runtime-warnings.ts';
import { SystemdNotifier, sendDatagram } from './runtime/systemd-notify.ts';
import { keepalivedFile } from './vrrp/keepalived-file.ts';
import { deviceInterfaces, fifoUser } from './vrrp/keepalived-host.ts';

interface Arguments {
  readonly config: string;
  readonly check: boolean;
  readonly keepalivedConfig: boolean;
  /** A file to restore from; `alone` belongs to it. */
  readonly restore?: string;
  readonly alone: boolean;
  readonly recover: boolean;
}

/** Loads the wiring, and with it the native code, only when a node is to start: validating must work without. */
const startWiredNode: StartNode = async (config, logger, file) => {
  const { startNode } = await import('./wire.ts');
  if (config.vrrp?.mode === 'strict') await markLease(logger);
  return await startNode(config, logger, file);
};

/**
 * `raftwalld` as a program.
 * @param argv Arguments without interpreter and script.
 * @param startNode What starts the node; another one than the wired only in tests.
 * @returns The exit code (see `EXIT`).
 */
export async function main(
  argv: readonly string[],
  startNode: StartNode = startWiredNode,
): Promise<ExitCode> {
  const options = parseArguments(argv);
  if (typeof options === 'number') return options;
  const offline = offlineCommandOf(options);
  if (offline === null && !options.check && !options.keepalivedConfig)
    return await runDaemon(options.config, startNode);
  const read = options.check ? readWithNamedFiles : readConfigFile;
  const loaded = await orPrintErrors(read(options.config));
  if (loaded === null) return EXIT.config;
  if (options.check) {
    for (const warning of loaded.warnings) printProblem('warn', `warning: ${warning}`);
    process.stdout.write(`${options.config}: valid\n`);
    return EXIT.ok;
  }
  if (options.keepalivedConfig || offline === null)
    return printKeepalivedConfig(await withSettingsCopy(loaded));
  const { runOffline } = await import('./offline/command.ts');
  return await runOffline(loaded.config, offline);
}

function offlineCommandOf({ restore, alone, recover }: Arguments): OfflineCommand | null {
  if (restore !== undefined) return { kind: 'restore', file: resolve(restore), alone };
  return recover ? { kind: 'recover' } : null;
}

function printKeepalivedConfig({ config }: LoadedConfig): ExitCode {
  try {
    const user = config.vrrp === null ? null : fifoUser(config.vrrp.fifo);
    process.stdout.write(keepalivedFile(config, deviceInterfaces(), user));
    return EXIT.ok;
  } catch (error) {
    if (!(error instanceof KeepalivedConfigError)) throw error;
    printProblem('error', error.message);
    return EXIT.config;
  }
}

async function runDaemon(configPath: string, startNode: StartNode): Promise<ExitCode> {
  const logRuntimeWarnings = captureRuntimeWarnings();
  const loaded = await orPrintErrors(readForStart(configPath));
  if (loaded === null) return EXIT.config;
  takeProcessName(process.argv0);
  const file = resolve(configPath);
  const { config, warnings } = loaded;
  const isTerminal = process.stderr.isTTY === true;
  const logger = createLogger({ level: config.log.level, isTerminal, isJournal: isJournal() });
  endOnTheUnforeseen(logger);
  logRuntimeWarnings(logger);
  for (const warning of warnings) logger.warn(warning);
  const notifier = new SystemdNotifier(process.env, {
    pid: process.pid,
    sendDatagram,
    onError: (err) => logger.warn({ err }, 'Could not notify systemd'),
  });
  try {
    const signals = { stopSignal: firstStopSignal(), onHangUp: hangUps() };
    const load = (): Promise<LoadedConfig> => readWithNamedFiles(file);
    const start: StartNode = (wanted, log) => startNode(wanted, log, file);
    const dependencies = { logger, startNode: start, notifier, load, ...signals };
    if (!isBlank(config)) return await run(loaded, dependencies);
    const exitCode = await waitForCluster(file, dependencies);
    if (exitCode !== null) return exitCode;
    const member = await orPrintErrors(readForStart(file));
    return member === null ? EXIT.config : await run(member, dependencies);
  } finally {
    notifier.close();
  }
}

function isBlank({ peers, node }: DaemonConfig): boolean {
  return Boolean(peers.secretFile) && !hasRaftLog(node.dataDir);
}

/** @returns Null when the node has a cluster. */
async function waitForCluster(
  file: string,
  { logger, notifier, stopSignal }: RunDependencies,
): Promise<ExitCode | null> {
  const { ConflictError, Waiting } = await import('./membership/waiting.ts');
  const stop = new AbortController();
  void stopSignal.then(() => stop.abort());
  const onWaiting = (text: string): Promise<void> => notifier.ready(text);
  try {
    await new Waiting(file, { logger, onWaiting, stop: stop.signal }).run();
    return stop.signal.aborted ? EXIT.ok : null;
  } catch (error) {
    const isRefused = error instanceof ConflictError || error instanceof ConfigError;
    const text = isRefused ? error.message : operatorText(error);
    if (text === null) throw error;
    logger.fatal(`The node could not start: ${text}`);
    return isRefused ? EXIT.config : exitCodeOf(error);
  }
}

function parseArguments(argv: readonly string[]): Arguments | ExitCode {
  const command = createDaemonProgram().exitOverride();
  try {
    return command.parse(argv, { from: 'user' }).opts<Arguments>();
  } catch (error) {
    // Commander has told the person already; help and version are no failures.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.ok : EXIT.usage;
    throw error;
  }
}

async function orPrintErrors(loading: Promise<LoadedConfig>): Promise<LoadedConfig | null> {
  try {
    return await loading;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    printProblem('error', error.message);
    return null;
  }
}

/** @throws {ConfigError} If the configuration, or a certificate, key or tokens file that it names, cannot be used. */
async function readWithNamedFiles(file: string): Promise<LoadedConfig> {
  return await withNamedFiles(await offLoop('parseConfig', await readConfigText(file), file));
}

/** As `readWithNamedFiles`, after rebuilding the files that can be rebuilt. */
async function readForStart(file: string): Promise<LoadedConfig> {
  const { config, warnings } = await readConfigFile(file);
  const repairs: string[] = [];
  if (!isBlank(config)) await repairCredentials(config, (message) => repairs.push(message));
  try {
    return await withNamedFiles({ config, warnings: [...warnings, ...repairs] });
  } catch (error) {
    for (const message of repairs) printProblem('warn', `peers.tls: ${message}`);
    throw error;
  }
}

async function withNamedFiles({ config, warnings }: LoadedConfig): Promise<LoadedConfig> {
  await checkNamedFiles(config);
  const more = [...listenWarnings(config), ...(await certificateWarnings(config))];
  return { config, warnings: [...warnings, ...more] };
}

/** No faults: the firewall goes on with what its kernel has, and takes a new certificate while it runs. */
async function certificateWarnings(config: DaemonConfig): Promise<readonly string[]> {
  const troubles = termTroubles(await certificateFiles(config));
  return troubles.map(({ found, meaning }) => `${found}: ${meaning}; ${TERM_REMEDY}`);
}

/** The first signal asks to leave in order. A person's second Ctrl-C does not wait for the order; scripts may send SIGTERM until the daemon is gone. */
function firstStopSignal(): Promise<string> {
  return new Promise((heard) => {
    let asked = false;
    const onSignal = (signal: NodeJS.Signals) => {
      if (asked && signal === 'SIGINT') process.exit(EXIT.software);
      asked = true;
      heard(signal);
    };
    process.on('SIGTERM', onSignal);
    process.on('SIGINT', onSignal);
  });
}

/** Without a handler SIGHUP would end the daemon; one that comes while it starts counts when it is up. */
function hangUps(): (listener: () => void) => void {
  let isDue = false;
  let onSignal = (): void => {
    isDue = true;
  };
  process.on('SIGHUP', () => onSignal());
  return (listener) => {
    onSignal = listener;
    if (isDue) listener();
  };
}

function endOnTheUnforeseen(logger: Logger): void {
  process.on('uncaughtException', (err) => {
    logger.fatal({ err }, 'Unexpected error');
    process.exit(EXIT.software);
  });
  process.on('unhandledRejection', (err) => {
    logger.fatal({ err }, 'Unexpected rejection');
    process.exit(EXIT.software);
  });
}
