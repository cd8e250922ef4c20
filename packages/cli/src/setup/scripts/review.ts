import {
  type KeepalivedSource,
  placeText,
  type Statement,
  visible,
} from '@raftwall/keepalived/conf';
import { CommandError } from '../../errors.ts';
import { conntrackdSections } from '../conntrackd.ts';
import type { Machine } from '../machine.ts';
import { type Effect, isCall, onlyCalls } from './effects.ts';
import { type Hook, hooksOf, isCheck } from './hooks.ts';

/** How keepalived's scripts are affected when conntrackd stops. */
export interface ScriptReview {
  /** These serve only conntrackd, and may start it again. */
  readonly obsolete: readonly Statement[];
  /** These use conntrackd, but the site needs them. Only the operator can separate the two. */
  readonly conflicts: readonly Hook[];
  readonly notes: readonly string[];
}

const ownActionsShownMax = 10;

export async function reviewScripts(
  source: KeepalivedSource,
  machine: Machine,
): Promise<ScriptReview> {
  const hooks = await hooksOf(source, machine);
  const isObsolete = (it: Hook): boolean => !isCheck(it) && onlyCalls(it.effects);
  const obsolete = hooks.filter(isObsolete).map(({ statement }) => statement);
  const conflicts = hooks.filter((it) => !isObsolete(it) && it.effects.some(isCall));
  // A conntrackd that only runs helpers or collects statistics is not stopped.
  const isReplaced = (await conntrackdSections(machine.conntrackdFile)).includes('Sync');
  const advice = isReplaced
    ? 'Remove the uses of conntrackd just before `raftwall trial accept`. Until then conntrackd needs them.'
    : 'If that conntrackd replicates flows, stop it and remove those uses.';
  const notes = conflictTexts(conflicts).map((it) => `${it}\n  ${advice}`);
  if (!isReplaced) return { obsolete, conflicts: [], notes };
  const others = hooks.filter((it) => !conflicts.includes(it));
  const unchecked = linesOf(others, 'unchecked').map(
    (it) => `${it}. It stays enabled. Check that it does not use conntrackd.`,
  );
  return { obsolete, conflicts, notes: [...notes, ...unchecked] };
}

export function conflictError(conflicts: readonly Hook[]): CommandError {
  return new CommandError(
    conflictTexts(conflicts).join('\n'),
    'No script or service was changed. Remove the uses of conntrackd, keep your own actions, and run this command again at once. Check the other firewalls for the same lines.',
  );
}

/** One text for each program, however many statements run it. */
function conflictTexts(conflicts: readonly Hook[]): readonly string[] {
  return [...new Set(conflicts.map(({ program }) => program))].map((program) => {
    const hooks = conflicts.filter((it) => it.program === program);
    const check = hooks.find(isCheck);
    const problem = check
      ? `the check ${check.trackers[0]!.keyword} uses conntrackd. It may fail and move the VIPs when conntrackd stops.`
      : `${program} uses conntrackd, which must not run beside raftwall. It cannot be disabled, because it has other actions too.`;
    const own = check ? [] : linesOf(hooks, 'own');
    const omitted = own.length - ownActionsShownMax;
    return [
      visible(`${placeText((check ?? hooks[0]!).statement)}: ${problem}`),
      ...own.slice(0, ownActionsShownMax).map((it) => `  own action: ${it}`),
      ...(omitted > 0 ? [`  and ${omitted} more own actions`] : []),
      ...linesOf(hooks, 'unchecked').map((it) => `  not checked: ${it}`),
      ...linesOf(hooks, 'call').map((it) => `  uses conntrackd: ${it}`),
    ].join('\n');
  });
}

function linesOf(hooks: readonly Hook[], kind: Effect['kind']): readonly string[] {
  const effects = hooks.flatMap((it) => it.effects).filter((it) => it.kind === kind);
  return [...new Set(effects.map((it) => visible(`${placeText(it)}: ${it.text}`)))];
}
