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
      "The settings conflict with the raftwall.yaml or the kernel of that member. Or its nft refuses the cluster's rules. It may have been down when the settings were applied, so it could not refuse them. It tries again every 5 seconds.",
    remedy:
      'Give that member the interface, program, file or key that the message names, or undo the change with `raftwall config rollback` or `raftwall rules rollback`.',
  },
  'rules-not-loaded': {
    ...risk,
    title: 'A firewall has booted without its rules',
    cause:
      "Its nft refuses the cluster's confirmed rules, or it has no whole copy of them. It forwards nothing until they are loaded, and any firewall with rules is preferred. The load is tried again when an interface appears, when raftwalld restarts, and every 30 seconds. That needs no quorum.",
    remedy:
      'Create the interface that the message names, or apply a corrected ruleset. In an emergency, load other rules there with nft, and end the block with `systemctl stop raftwall-rules`.',
  },
  'boot-rules-differ': {
    severity: 'warning',
    isShared: true,
    title: 'nftables.conf does not load the confirmed rules',
    cause:
      "An operator, a package or a configuration tool has replaced the file. A boot or `systemctl reload nftables` would load its rules, which may remove the cluster's or stay beside them.",
    remedy:
      'Run `raftwall up` on that firewall, or make the include that the message names the only line of the file. Stop the tool that writes it.',
    risksSessions: false,
  },
  'rules-drift': {
    severity: 'warning',
    title: "A firewall's rules differ from the confirmed ones",
    cause:
      'An operator or a program has changed a table of the ruleset with nft. raftwall does not revert that, because it may be an emergency rule. It is lost at the next boot or change of the rules.',
    remedy:
      '`raftwall rules diff` with your file shows all differences. Add the rule to the file if you need it. Then run `raftwall rules apply` with that file.',
    risksSessions: false,
    isShared: true,
    showAfterMs: 3_000,
  },
  'set-missing': {
    ...setRisk,
    title: 'A replicated set does not exist',
    cause:
      'raftwall copies elements, but it creates neither sets nor rules. A standby is not ready while it lacks a set that has elements.',
    remedy:
      'Create the set on this firewall, or correct its name in `sets`. For fail2ban, set actionstart_on_demand=false.',
    follows: [{ ...flushedRules, effectReasons: ['nft'] }],
  },
  'set-type-differs': {
    ...setRisk,
    title: 'A replicated set has different types',
    cause:
      'Elements are copied only between firewalls on which the set has the same type. A standby is not ready while it cannot store the elements of the active node.',
    remedy: 'Declare the set with the same type and flags on all firewalls.',
  },
  'set-unsupported': {
    ...setRisk,
    title: 'A set cannot be copied safely',
    cause:
      'A copy of its elements would match other packets than the original, so the set is not replicated.',
    remedy:
      'Remove the set from `sets`. If the cause is two ranges that partly overlap, you can instead split one of them, on all firewalls.',
  },
  'set-swap-may-fail': {
    severity: 'warning',
    isAdvice: true,
    title: 'A poll can make `ipset swap` fail',
    cause:
      'raftwalld lists each replicated ipset regularly, and the kernel refuses a swap while a large ipset is being listed. raftwalld postpones its listing while a script fills the temporary set for a swap. The swap can still fail if the script pauses before it, or runs for over 10 s.',
    remedy: 'Have the script repeat a swap that fails.',
    risksSessions: false,
  },
  'set-incomplete': {
    ...setRisk,
    title: 'Elements of a set are not replicated',
    cause:
      'The set is full on this firewall, two ranges overlap, its type or flags were changed, or the limit of elements is reached.',
    remedy:
      'If the set is full, give it the same size on all firewalls, or delete elements. If two ranges overlap, delete the range that this firewall has. raftwalld then adds the range of the other firewalls, which you can keep or delete. If you have changed the type, the old elements return when you declare the old type again. To discard them, remove the set from `sets`, apply that, and add it again.',
  },
  'set-not-saved': {
    severity: 'warning',
    showAfterMs: 2_900,
    title: 'Changes of a set are not saved to disk',
    cause:
      'Without a quorum, a firewall saves the changes of its sets to its own disk. That disk has failed, or there are too many changes. At most 250,000 changes of elements are saved. Ipsets and sets that rules fill have a further limit: after a burst of 30,000 each, they share about 50 new or renewed IPv4 elements a second.',
    remedy: 'Bring the missing members back. After a disk error, check the free space and `dmesg`.',
    risksSessions: false,
  },
  'old-sets-used': {
    severity: 'warning',
    isShared: true,
    title: 'A firewall has forwarded with old sets',
    cause:
      'It started without a quorum, and could not reach the members that had newer elements. Its sets are up to date now. But a blocked host may have opened sessions meanwhile, and these stay open.',
    remedy:
      'On the MASTER, run `raftwall flows delete --src ADDRESS` for each host that the sets block. Then clear this warning with `systemctl reload raftwalld` on the named firewall, or wait a day.',
    risksSessions: false,
  },
} as const satisfies Record<string, ProblemKind>;
