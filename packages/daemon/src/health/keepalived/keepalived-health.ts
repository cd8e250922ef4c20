import type { KeepalivedProcess, VrrpFifo } from '@raftwall/keepalived';
import type { PriorityRule } from '@raftwall/keepalived/conf';
import { type Problem, problem } from '@raftwall/replicator';
import type { UnloadedEdit } from '../../setup/keepalived-load.ts';
import type { KeepalivedEffects } from './keepalived-effects.ts';

type Effects = Pick<KeepalivedEffects, 'ignoresFile' | 'idleScript'>;

export interface KeepalivedHealthOptions {
  readonly node: string;
  readonly fifo: string;
  /** The mode ranks the firewalls by weights, and not by FAULT. */
  readonly usesWeights: boolean;
  /** keepalived is not meant to know of this node. */
  readonly isTrial?: boolean;
}

export interface KeepalivedHealthDependencies {
  readonly process: Pick<KeepalivedProcess, 'isHung' | 'configWithout'>;
  readonly watch: {
    readonly isRunning: boolean | null;
    readonly hasRun: boolean;
    /** Why keepalived.conf cannot be read. */
    readonly error: string | null;
    readonly unloadedEdit: UnloadedEdit | null;
    ruleOf(trackFile: string): PriorityRule | null;
  };
  readonly fifo: Pick<VrrpFifo, 'hasWriter'>;
  readonly groups: readonly {
    readonly trackFile: string;
    readonly effects: Effects;
    /** Why the last write of the track file failed. */
    readonly writeError: () => Error | null;
  }[];
}

/** Checks that keepalived runs, and that it is connected to this node in both directions. */
export function keepalivedProblems(
  { node, fifo: fifoPath, usesWeights, isTrial }: KeepalivedHealthOptions,
  { process, watch, fifo, groups }: KeepalivedHealthDependencies,
): Problem[] {
  const unwritable = groups.flatMap(({ writeError }) => {
    const error = writeError();
    if (error === null) return [];
    const { code = 'error' } = (error.cause ?? {}) as NodeJS.ErrnoException;
    return problem('track-file-unwritable', node, `On ${node}, ${error.message} (${code}).`, {
      reason: code,
    });
  });
  const { isRunning } = watch;
  if (isRunning === null) return unwritable;
  if (!isRunning) {
    return [
      problem('keepalived-stopped', node, `keepalived is not running on ${node}.`, {
        reason: watch.hasRun ? 'exited' : undefined,
      }),
      ...unwritable,
    ];
  }
  if (isTrial) return unwritable;
  const untracked = groups.flatMap(({ trackFile, effects }) => {
    const reason = disuseOf(trackFile, process.configWithout(trackFile), effects);
    return reason === null ? [] : problem('track-file-unused', node, `On ${node}, ${reason}.`);
  });
  const silent = fifo.hasWriter()
    ? []
    : [problem('fifo-unused', node, `keepalived on ${node} has not opened the FIFO ${fifoPath}.`)];
  const hung = process.isHung()
    ? [
        problem(
          'keepalived-hung',
          node,
          `keepalived hangs on ${node}: it does not read VRRP adverts.`,
        ),
      ]
    : [];
  const defect =
    watch.error ?? groups.map((it) => defectOf(watch.ruleOf(it.trackFile))).find(Boolean);
  const outdated =
    usesWeights && defect ? [problem('keepalived-outdated', node, `On ${node}, ${defect}.`)] : [];
  const unloaded = watch.unloadedEdit ? [unloadedProblem(node, watch.unloadedEdit)] : [];
  return [...hung, ...untracked, ...silent, ...outdated, ...unloaded, ...unwritable];
}

function unloadedProblem(node: string, { changesVips }: UnloadedEdit): Problem {
  const [reason, subject] = changesVips ? ['vips', 'The VIPs'] : ['settings', 'Settings'];
  const message = `${subject} in keepalived.conf on ${node} have changed, but keepalived was not reloaded.`;
  return problem('keepalived-not-reloaded', node, message, { reason });
}

/** @param lackingFile keepalived.conf, if it lacks the track file. */
function disuseOf(trackFile: string, lackingFile: string | null, effects: Effects): string | null {
  if (lackingFile !== null) return `${lackingFile} does not track ${trackFile}`;
  if (effects.ignoresFile) return `the running keepalived does not read ${trackFile}`;
  if (effects.idleScript === null) return null;
  return `keepalived does not run the script ${effects.idleScript}, so it would not detect a dead raftwalld`;
}

function defectOf(rule: PriorityRule | null): string | null {
  if (rule === null) return null;
  const { fileWeight, scriptWeight, hasWeightedChecks, notifiesPriority } = rule;
  if (fileWeight <= 0) return 'the track file does not raise the VRRP priority';
  if (scriptWeight === null)
    return 'keepalived.conf has no script that checks the age of the track file';
  if (scriptWeight !== fileWeight) {
    return `the track file has the weight ${fileWeight}, but its script has ${scriptWeight}`;
  }
  if (!hasWeightedChecks || notifiesPriority) return null;
  return 'keepalived.conf lacks vrrp_notify_priority_changes, so a failed check may not move the VIPs while no standby is ready';
}
