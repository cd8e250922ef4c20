import type { Cause } from './problem-kind.ts';

export const unready: readonly string[] = ['not-ready', 'member-not-ready'];

export const flushedRules: Cause = {
  codes: unready,
  scope: 'named-member',
  reporting: /the kernel tracks no/,
};

/** A drain or a failed disk is a cause of its own, so each entry names its reason. */
export const readinessCauses: readonly Cause[] = [
  { codes: ['set-missing', 'set-type-differs'], scope: 'same-member', when: /: the set / },
  { codes: ['kernel-nearly-full'], scope: 'same-member', when: /no room for all flows/ },
  { codes: ['settings-differ'], scope: 'any', when: /kernel\.apply/, reporting: /^kernel\.apply/ },
  { codes: ['split-brain'], scope: 'any', when: /split brain/ },
  {
    codes: ['no-active-node'],
    scope: 'any',
    when: /no node is active|no heartbeat from an active/,
  },
  { codes: ['connection'], scope: 'named-member', when: /waiting for the active node/ },
];

export const failedDisk: Cause = {
  codes: unready,
  scope: 'same-member',
  reporting: /this member has stopped|the checkpoint failed/,
};
