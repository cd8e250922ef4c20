import { momentMs, type ProblemKind } from './problem-kind.ts';
import { renew } from './shared-remedies.ts';

export const fileKinds = {
  'config-changed': {
    severity: 'warning',
    title: 'The configuration file has changed',
    isSelfExplanatory: true,
    cause: 'raftwalld still runs with the earlier settings.',
    remedy:
      'Check the file with `raftwalld --check`, then run `systemctl reload raftwalld`. If this warning stays, restart raftwalld, because a reload cannot apply every key.',
    isShared: true,
    showAfterMs: momentMs,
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
