import { momentMs, type ProblemKind } from './problem-kind.ts';
import { failedDisk } from './shared-causes.ts';
import { renew } from './shared-remedies.ts';

const repairDisk =
  'Free some space in node.dataDir or repair its disk. raftwalld tries again by itself.';

export const fileKinds = {
  'config-changed': {
    severity: 'warning',
    title: 'The configuration file has changed',
    cause: 'raftwalld still runs with the earlier settings.',
    remedy:
      'Check the file with `raftwalld --check`, then run `systemctl reload raftwalld`. If this warning stays, restart raftwalld, because a reload cannot apply every key.',
    isShared: true,
    showAfterMs: momentMs,
    risksSessions: false,
  },
  'flows-not-saved': {
    severity: 'warning',
    title: 'Flows are not saved to disk',
    cause:
      'A MASTER saves its deletes to its own disk, and without a quorum its flows too. That disk is full or has failed. A reboot would lose the sessions that opened since the last save, and all sessions if a delete could not be saved.',
    remedy: repairDisk,
    follows: [failedDisk],
    isShared: true,
    risksSessions: false,
  },
  'events-not-saved': {
    severity: 'warning',
    title: 'Events are not saved to disk',
    cause:
      'The disk is full or has failed. New events are kept in memory, so a restart of raftwalld would lose them.',
    remedy: repairDisk,
    follows: [failedDisk],
    isShared: true,
    risksSessions: false,
  },
  'certificate-expiring': {
    severity: 'warning',
    title: 'A certificate expires within 30 days',
    cause:
      'It has not been renewed. Certificates that were issued together expire together, on all members.',
    remedy: renew,
    isShared: true,
    alert: 'RaftwallCertificateExpires',
    risksSessions: false,
    localCheck: 'config.certificates',
  },
  'certificate-expired': {
    severity: 'error',
    title: 'A certificate of this node is expired or not valid yet',
    cause: 'Open TLS connections to this node continue, but new ones fail.',
    remedy: renew,
    isShared: true,
    alert: 'RaftwallCertificateExpires',
    risksSessions: false,
    localCheck: 'config.certificates',
  },
} as const satisfies Record<string, ProblemKind>;
