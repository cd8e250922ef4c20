import {
  all,
  descendants,
  type KeepalivedSource,
  type Statement,
  scriptWordsOf,
} from '@raftwall/keepalived/conf';
import { conntrackdLockFile } from '../conntrackd.ts';
import type { Machine } from '../machine.ts';
import { type Effect, effect } from './effects.ts';
import { namesConntrackd } from './known-commands.ts';
import { ProgramReader } from './program-reader.ts';
import { UNKNOWN } from './shell-values.ts';

/** A statement with which keepalived runs a script or tracks a process. */
export interface Hook {
  readonly statement: Statement;
  readonly program: string;
  /** The lines of `track_script` and `track_process` that use it. Empty unless it is a check. */
  readonly trackers: readonly Statement[];
  readonly effects: readonly Effect[];
}

const actionKeyword =
  /^(notify(?!_fifo$|_priority_changes$)\w*|(startup|shutdown|\w+_fifo)_script|quorum_(up|down))$/;

/** keepalived's scripts and tracked checks, with their effects. */
export async function hooksOf(
  source: KeepalivedSource,
  machine: Machine,
): Promise<readonly Hook[]> {
  const options = {
    root: machine.root,
    lockFile: await conntrackdLockFile(machine.conntrackdFile),
  };
  const hookOf = (statement: Statement, trackers: readonly Statement[]): Hook => {
    const { file, line, keyword, text } = statement;
    const at = { file, line, lastLine: line };
    const [program = '', ...args] = scriptWordsOf(scriptWordsOf(text)?.[1] ?? '') ?? [];
    const hook = { statement, program, trackers };
    if (keyword === 'process')
      return { ...hook, effects: namesConntrackd(program) ? [effect('call', at, program)] : [] };
    // keepalived appends the type, name, state and priority.
    if (keyword === 'notify') args.push(UNKNOWN);
    const reader = new ProgramReader({ ...options, isCheck: trackers.length > 0 });
    return { ...hook, effects: reader.read([program, ...args], at) };
  };
  const known = descendants(source.top).filter(({ isUnknown }) => !isUnknown);
  const checksOf = (definition: string, kind: string): readonly Hook[] =>
    all(source.top, definition).flatMap(({ words: [name = ''], body }) => {
      const trackers = all(known, `track_${kind}`).flatMap((list) => all(list.body, name));
      return trackers.length === 0 ? [] : all(body, kind).map((it) => hookOf(it, trackers));
    });
  const actions = known.filter(({ keyword, words }) => actionKeyword.test(keyword) && words[0]);
  return [
    ...actions.map((it) => hookOf(it, [])),
    ...checksOf('vrrp_script', 'script'),
    ...checksOf('vrrp_track_process', 'process'),
  ];
}

export function isCheck({ trackers }: Hook): boolean {
  return trackers.length > 0;
}
