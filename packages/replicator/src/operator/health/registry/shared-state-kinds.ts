import type { ProblemKind } from './problem-kind.ts';
import { flushedRules } from './shared-causes.ts';

const risk = { severity: 'error', isShared: true, risksSessions: true } as const;
/** A reload of the rules may remove a set for a moment. */
const setRisk = { ...risk, showAfterMs: 2_900 } as const;

/** The cluster settings and the replicated sets. */
export const sharedStateKinds = {
  'settings-not-applied': {
    ...risk,
    title: 'A member cannot apply the cluster settings',
    cause:
      'The settings do not fit its file or its kernel. It may have been down when they were checked. It tries again every 5 seconds.',
    remedy:
      'Give that member the interface, program or key that the message names, or run `raftwall config rollback`.',
  },
  'set-missing': {
    ...setRisk,
    title: 'A replicated set does not exist',
    isSelfExplanatory: true,
    cause:
      'raftwall copies elements, but it creates neither sets nor rules. A standby is not ready while it lacks a set that has elements.',
    remedy:
      'Create the set on this firewall, or correct its name in `sets`. For fail2ban, set actionstart_on_demand=false.',
    follows: [{ ...flushedRules, effectReasons: ['nft'] }],
  },
  'set-type-differs': {
    ...setRisk,
    title: 'A replicated set has different types',
    isSelfExplanatory: true,
    cause:
      'Only firewalls with the same type share elements. A standby is not ready while it cannot take those of the active node.',
    remedy: 'Declare the set with the same type and flags on all firewalls.',
  },
  'set-unsupported': {
    ...setRisk,
    title: 'A set cannot be copied safely',
    isSelfExplanatory: true,
    cause:
      'A copy of its elements would match other packets than the original, so the set is left alone.',
    remedy:
      'Remove it from `sets`. If two ranges cross, you can instead split one on all firewalls.',
  },
  'set-swap-may-fail': {
    severity: 'warning',
    isAdvice: true,
    title: 'A poll can make `ipset swap` fail',
    isSelfExplanatory: true,
    cause:
      'The kernel refuses a swap while any program lists a large ipset. raftwalld does not poll while a script fills the new set. A script that pauses before its swap, or runs for over 10 s, can still meet a poll.',
    remedy: 'Have the script repeat a swap that fails.',
    risksSessions: false,
  },
  'set-incomplete': {
    ...setRisk,
    title: 'Elements of a set are not replicated',
    isSelfExplanatory: true,
    cause:
      'The set is full on this firewall, two ranges overlap, its type or flags were changed, the limit of elements is reached, or a member runs a release before 0.3.0.',
    remedy:
      'Give a full set the same size on all firewalls, or delete elements. For an overlap, delete the range that this firewall has. The range of the cluster then takes its place: delete that too before you add another. The elements of an earlier type come back with its declaration. To give them up, apply `sets` once without the set.',
  },
  'set-not-saved': {
    severity: 'warning',
    showAfterMs: 2_900,
    title: 'Changes of a set are on no disk',
    isSelfExplanatory: true,
    cause:
      'Without a quorum, a firewall saves the changes of its sets to its own disk. That disk has failed, or the changes exceed a limit: 250,000 in all, or 50 a second for long in polled sets.',
    remedy: 'Bring the missing members back. After a disk error, check the free space and `dmesg`.',
    risksSessions: false,
  },
  'old-sets-used': {
    severity: 'warning',
    isShared: true,
    title: 'A firewall has forwarded with old sets',
    isSelfExplanatory: true,
    cause:
      'It started without a quorum, and could not reach the members that had newer elements. Its sets are up to date now, but a rule for new connections does not stop open sessions.',
    remedy:
      'On the MASTER, run `raftwall flows delete --src ADDRESS` for each host that the sets block. Then clear this warning with `systemctl reload raftwalld` on the named firewall, or wait a day.',
    risksSessions: false,
  },
} as const satisfies Record<string, ProblemKind>;
