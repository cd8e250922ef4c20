import type { KeepalivedProcess, VrrpFifo } from '@raftwall/keepalived';
import { type Problem, problem } from '@raftwall/replicator';

export interface KeepalivedHealthOptions {
  readonly node: string;
  readonly fifo: string;
}

export interface KeepalivedHealthDependencies {
  readonly process: Pick<KeepalivedProcess, 'isRunning' | 'isHung' | 'configWithout'>;
  readonly fifo: Pick<VrrpFifo, 'hasWriter'>;
  readonly groups: readonly {
    readonly trackFile: string;
    /** Why the last write of the track file failed. */
    readonly writeError: () => Error | null;
  }[];
}

/** Checks that keepalived runs, and that it is connected to this node in both directions. */
export function keepalivedProblems(
  { node, fifo: fifoPath }: KeepalivedHealthOptions,
  { process, fifo, groups }: KeepalivedHealthDependencies,
): Problem[] {
  const unwritable = groups.flatMap(({ writeError }) => {
    const error = writeError();
    if (error === null) return [];
    const { code = 'error' } = (error.cause ?? {}) as NodeJS.ErrnoException;
    return problem('track-file-unwritable', node, `On ${node}, ${error.message} (${code}).`);
  });
  const isRunning = process.isRunning();
  if (isRunning === null) return unwritable;
  if (!isRunning) {
    return [
      problem('keepalived-stopped', node, `keepalived is not running on ${node}.`),
      ...unwritable,
    ];
  }
  const untracked = groups.flatMap(({ trackFile }) => {
    const file = process.configWithout(trackFile);
    return file === null
      ? []
      : problem('track-file-unused', node, `On ${node}, ${file} does not track ${trackFile}.`);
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
  return [...hung, ...untracked, ...silent, ...unwritable];
}
