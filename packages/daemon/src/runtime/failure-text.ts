import { causesOf } from './exit-codes.ts';

const ALREADY_RUNNING = 'Stop the other raftwalld, or give this one its own node.dataDir.';
const NO_PERMISSION =
  'Start raftwalld with systemctl or as root. It needs CAP_NET_ADMIN and write access to its directories.';
const BAD_PATH = 'Check this path in the configuration.';
const OTHER_RELEASE = 'Install the release of raftwall that wrote the data directory.';
const JOIN_AGAIN =
  'Check the disk. In a pair, or if the other members have a quorum, run `raftwall reset --yes`, and follow the steps that it prints. Otherwise see operations/backup.md in the manual.';

/** The next step after a failure that an operator can fix, by the error's code. */
const REMEDIES: Readonly<Record<string, string>> = {
  EADDRINUSE: 'Stop the program that uses this port, or change node.listen or api.listen.',
  EADDRNOTAVAIL:
    'This machine does not have that address. Check node.id, cluster.members, node.listen and api.listen.',
  ENOTFOUND: 'Check the host name in the configuration.',
  EAI_AGAIN: 'Check the host name in the configuration, and the DNS resolver.',
  EACCES: NO_PERMISSION,
  EPERM: NO_PERMISSION,
  ENOENT: BAD_PATH,
  ENOTDIR: BAD_PATH,
  EISDIR: BAD_PATH,
  EEXIST: BAD_PATH,
  EROFS: 'Choose a writable directory. Under systemd, add it to ReadWritePaths=.',
  ENOSPC: 'Free some disk space.',
  EDQUOT: 'Raise the disk quota.',
  LEVEL_LOCKED: ALREADY_RUNNING,
  ERR_RAFT_STORAGE_LOCKED: ALREADY_RUNNING,
  ERR_RAFT_STORAGE_IDENTITY: 'Correct cluster.name or node.dataDir.',
  ERR_RAFT_STORAGE_CORRUPTION: JOIN_AGAIN,
  ERR_RAFT_APPLIED_BEYOND_LOG: JOIN_AGAIN,
  ERR_RAFT_STORAGE_FORMAT: OTHER_RELEASE,
  ERR_RAFT_BOOTSTRAP_MISMATCH:
    'Restore cluster.members, which lists only the initial voters. To change the members, see operations/members.md in the manual.',
  CHECKPOINT_VERSION: OTHER_RELEASE,
  CHECKPOINT_OPEN: 'Check that node.dataDir is a directory that raftwalld may write to.',
  NETLINK_SYSCTL_DENIED:
    'Set net.netfilter.nf_conntrack_events to 1 on the host, in /etc/sysctl.d, or start raftwalld as root.',
  NETLINK_SYSCTL_MISSING: 'Load the kernel module: modprobe nf_conntrack_netlink.',
  RAFTWALL_API_SOCKET_IN_USE: 'Stop that process, or change api.socket.',
  RAFTWALL_API_NOT_A_SOCKET: 'Remove the file, or change api.socket.',
  RAFTWALL_API_TOKENS_FILE: 'Correct that line.',
  RAFTWALL_VRRP_FIFO: 'Check vrrp.fifo.',
  RAFTWALL_TRACK_FILE: 'Check vrrp.trackFile.',
};

/** The error's message, followed by those of its causes that add something. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const add = (text: string, { message }: Error): string =>
    text.includes(message) ? text : `${text}: ${message}`;
  return causesOf(error).reduce(add, error.message);
}

/** @returns Problem, cause and next step if an operator can fix the failure; null if it needs a stack trace. */
export function operatorText(error: unknown): string | null {
  const text = messageOf(error).replace(/\.$/, '');
  // The innermost cause is the most specific, but a setting is not a file that an operator can move.
  const causes = causesOf(error);
  const settings = causes.filter(({ name }) => name === 'SysctlError');
  for (const cause of [...settings, ...causes.reverse()]) {
    // Its message has the next step.
    if (cause.name === 'SyncUnsupportedError') return `${text}.`;
    const { code, errnoName } = cause as { code?: string; errnoName?: string };
    const remedy = REMEDIES[errnoName ?? code ?? ''];
    if (remedy !== undefined) return `${text}. ${remedy}`;
  }
  return null;
}
