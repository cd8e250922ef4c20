import type { Cause } from './problem-kind.ts';

export const unready: readonly string[] = ['not-ready', 'member-not-ready'];

export const flushedRules: Cause = {
  codes: unready,
  scope: 'named-member',
  causeReasons: ['no-tracking'],
};

/** VRRP, steering and spare links use the same interfaces as the traffic. */
export const deadInterface: Cause = {
  codes: ['path-failed'],
  scope: 'named-member',
  causeReasons: ['interface'],
};

/** A drain or a failed disk is a cause of its own, so each entry names its reason. */
export const readinessCauses: readonly Cause[] = [
  {
    codes: ['set-missing', 'set-type-differs', 'settings-not-applied'],
    scope: 'same-member',
    effectReasons: ['shared-state'],
  },
  { codes: ['rules-not-loaded'], scope: 'same-member', effectReasons: ['no-rules'] },
  { codes: ['path-failed'], scope: 'same-member', effectReasons: ['path'] },
  { codes: ['kernel-nearly-full'], scope: 'same-member', effectReasons: ['no-capacity'] },
  { codes: ['settings-differ'], scope: 'any', effectReasons: ['trial'], causeReasons: ['trial'] },
  { codes: ['split-brain'], scope: 'any', effectReasons: ['split-brain'] },
  {
    codes: ['no-active-node'],
    scope: 'any',
    effectReasons: ['no-active-node'],
  },
  { codes: ['connection'], scope: 'named-member', effectReasons: ['unconfirmed'] },
  {
    codes: ['proof-failed'],
    scope: 'same-member',
    effectReasons: ['unconfirmed', 'catching-up', 'no-quorum'],
    causeReasons: ['large-messages'],
  },
];

export const failedDisk: Cause = {
  codes: unready,
  scope: 'same-member',
  causeReasons: ['storage'],
};
