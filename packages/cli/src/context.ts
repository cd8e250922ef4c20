import { readFileSync } from 'node:fs';
import { AdminClient, type ClientTarget, NodeTransport } from '@raftwall/admin-api/client';
import { CommandError, UsageError } from './errors.ts';
import type { ExitCode } from './exit-codes.ts';
import { defaultSocket } from './socket-path.ts';
import type { Terminal } from './terminal.ts';

const NEXT = 'Check that the file exists and is readable.';

/** Options that every command takes. */
export interface GlobalOptions {
  readonly socket?: string;
  readonly url?: string;
  readonly tokenFile?: string;
  readonly caFile?: string;
  readonly json?: boolean;
  readonly verbose?: boolean;
}

/** What a command works with. */
export interface CommandContext {
  readonly client: AdminClient;
  /** Whether the person has said which daemon is meant; else it is the one at the usual place. */
  readonly isTargetNamed: boolean;
  /** The daemon is asked over its socket, and so its processes are those of this machine. */
  readonly isOnThisMachine: boolean;
  readonly terminal: Terminal;
  readonly json: boolean;
  /** Without it, a command prints its result and what needs action. JSON is always complete. */
  readonly verbose: boolean;
}

/** Does its work and says how it ended. */
export type Run = (context: CommandContext) => Promise<ExitCode>;

/**
 * Finds the daemon.
 * @throws {UsageError} If the options contradict each other.
 * @throws {CommandError} If a file that they name cannot be read.
 */
export function createClient(options: GlobalOptions, environment: NodeJS.ProcessEnv): AdminClient {
  return new AdminClient(new NodeTransport(targetOf(options, environment)));
}

/** @returns Whether options or environment say which daemon is meant. */
export function namesTarget(options: GlobalOptions, environment: NodeJS.ProcessEnv): boolean {
  return (
    options.url !== undefined ||
    options.socket !== undefined ||
    (environment['RAFTWALL_SOCKET'] ?? '') !== ''
  );
}

function targetOf(
  { socket, url, tokenFile, caFile }: GlobalOptions,
  environment: NodeJS.ProcessEnv,
): ClientTarget {
  if (url === undefined) {
    if (tokenFile !== undefined || caFile !== undefined) {
      throw new UsageError('--token-file and --ca-file need --url');
    }
    return { socketPath: socket ?? defaultSocket(environment) };
  }
  if (socket !== undefined) throw new UsageError('--socket and --url cannot be used together');
  if (!/^https?:\/\/./.test(url) || !URL.canParse(url)) {
    throw new UsageError(`--url ${url} is not an http: or https: URL`);
  }
  if (tokenFile !== undefined && isReadableOnTheWire(new URL(url))) {
    throw new UsageError(`--url ${url} would send the token without encryption. Use https://`);
  }
  return {
    url,
    ...(tokenFile === undefined ? {} : { token: readText(tokenFile).trim() }),
    ...(caFile === undefined ? {} : { ca: readText(caFile) }),
  };
}

function isReadableOnTheWire({ protocol, hostname }: URL): boolean {
  const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
  return protocol === 'http:' && !isLoopback;
}

function readText(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new CommandError(`A file could not be read: ${reason}`, NEXT, {
      cause: error,
    });
  }
}
