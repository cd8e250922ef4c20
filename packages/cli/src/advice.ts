import {
  BadAnswerError,
  isWaitingForCluster,
  type ProblemCode,
  RefusedError,
  UnreachableError,
} from '@raftwall/admin-api/client';
import { CommandError, UsageError } from './errors.ts';
import { SOCKET_DEFAULT } from './socket-path.ts';

export const SET_UP = 'Run raftwall init on the first firewall, and raftwall join on the others.';

const SEE_LOG = 'See the log of the daemon (journalctl -u raftwalld).';
const OTHER_VERSION =
  'The daemon may have another version: compare raftwall --version with raftwall status.';

/** What to do next after each refusal of the daemon. */
export const ADVICE: Readonly<Record<ProblemCode, string>> = {
  'bad-request': 'Run the command with --help to see its options.',
  unauthorized: 'Give a file with a valid token with --token-file.',
  forbidden: 'Use a token with that role, or run the command on the firewall as root.',
  'unknown-route': OTHER_VERSION,
  'no-snapshot': 'Create one with raftwall snapshot create.',
  'unknown-flow': 'List the keys with raftwall flows --json.',
  'unknown-member': 'List the members with raftwall members.',
  'unknown-group': 'See "groups" in raftwall status --json.',
  'not-ready':
    'Run raftwall status for the remedy, or wait with raftwall status --wait-ready SECONDS.',
  'no-quorum': 'Run raftwall status to see which members are unreachable, and why.',
  'transfer-failed': 'Check with raftwall status that the target can take over, and try again.',
  'not-leader': 'Run the command on the leader, which raftwall status names.',
  'not-active': 'Run the command on the active node, which raftwall status names.',
  incomplete: 'Repeat the command on each firewall that forwards, or use conntrack there.',
  'member-change-failed': 'Check raftwall members, and try again when the last change is complete.',
  'setup-refused': 'See operations/members.md and reference/manual-setup.md in the manual.',
  'token-exists': 'Give the new token another name. To replace the existing one, add --replace.',
  'body-too-large': 'Send a smaller request.',
  'unsupported-media-type': OTHER_VERSION,
  'invalid-settings': 'Nothing was changed. raftwall config prints the running settings.',
  'invalid-rules': 'Nothing was changed. See operations/rules.md in the manual.',
  'no-pending-rules': 'Check the confirmed changes with raftwall rules history.',
  'rules-returned': 'Correct the rules. If this effect is intended, add --force.',
  'rate-limited': 'Wait a second and try again.',
  'internal-error': SEE_LOG,
  unsupported: 'See the role and the version of each member with raftwall members.',
  busy: 'Wait for the running requests to finish, and try again.',
};

/** What to do next after an error that ends a command: a sentence, always. */
export function adviceOn(error: unknown): string {
  if (error instanceof CommandError) return error.next;
  if (error instanceof UsageError) return ADVICE['bad-request'];
  if (error instanceof UnreachableError) return ofUnreachable(error);
  if (error instanceof BadAnswerError) return 'Check that --socket or --url points to a raftwalld.';
  if (isWaitingForCluster(error))
    return 'Check the member link, and run raftwall up on the other members.';
  if (error instanceof RefusedError) return ofProblem(error.problem);
  // Of the system, about a file that the person has named.
  if (error instanceof Error && 'syscall' in error) {
    return 'Check that the file or directory exists, and that you have access to it.';
  }
  return 'This is a bug in raftwall. Please report it.';
}

function ofUnreachable({ target, cause }: UnreachableError): string {
  if (/^https?:\/\//.test(target)) {
    return 'Check --url and --ca-file, and that raftwalld runs there with api.listen.';
  }
  const { code } = (cause ?? {}) as NodeJS.ErrnoException;
  if (code === 'EACCES') return 'Use sudo, or connect with --url and --token-file.';
  // `init --root` puts the socket and the configuration below one directory.
  const configFile = target.replace(SOCKET_DEFAULT, '/etc/raftwall/raftwall.yaml');
  if (code === 'ENOENT' && target.endsWith(SOCKET_DEFAULT) && isNotSetUp(configFile))
    return `This machine is not set up: ${configFile} does not exist. ${SET_UP}`;
  if (code === 'ENOENT' || code === 'ECONNREFUSED') {
    return 'Start the service (systemctl start raftwalld) or give its socket with --socket.';
  }
  return 'Check systemctl status raftwalld. raftwall status on another firewall shows the cluster.';
}

/** False also where this user may not read the directory. */
export function isNotSetUp(configFile: string): boolean {
  try {
    return (
      process.getBuiltinModule('node:fs').statSync(configFile, { throwIfNoEntry: false }) ===
      undefined
    );
  } catch {
    return false;
  }
}

function ofProblem(problem: string): string {
  return Object.hasOwn(ADVICE, problem) ? ADVICE[problem as ProblemCode] : SEE_LOG;
}
