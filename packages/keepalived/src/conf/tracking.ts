import { OFFSET_NAME } from './own-files.ts';
import type { Place } from './remarks.ts';
import { all, type Statement } from './statements.ts';
import type { Values } from './values.ts';
import { scriptWordsOf } from './words.ts';

/** A track file or script with its weight: as defined, or as a group or instance tracks it. */
export interface Weighted {
  readonly name: string;
  readonly weight: number;
  readonly reverse: boolean;
}

/** A `track_file` (formerly `vrrp_track_file`). */
export interface TrackFile extends Weighted {
  readonly file: string;
}

/** A `vrrp_script`. */
export interface VrrpScript extends Weighted {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** The time between two runs, at least a second. */
  readonly intervalMs?: number;
  /** User and optional group, from its `user` or from `script_user`. Empty: keepalived's default. */
  readonly runsAs: readonly string[];
}

const checkKinds = ['file', 'script', 'interface', 'process', 'bfd'] as const;

/** A line of `track_file`, `track_script`, `track_interface`, `track_process` or `track_bfd`. */
export interface Check extends Weighted {
  readonly kind: (typeof checkKinds)[number];
  readonly statement: Statement;
}

/** What a group and an instance have in common. */
export interface Tracker {
  readonly name: string;
  readonly place: Place;
  /** As written, without raftwall's offset. `checksInForce` has what keepalived makes of them. */
  readonly checks: readonly Check[];
  readonly trackFiles: readonly Weighted[];
  readonly trackScripts: readonly Weighted[];
}

/** The first pass takes the command from a `script` statement, and the second splits it into arguments. Empty if it is invalid. */
export function commandOf(statement: string): readonly string[] {
  return scriptWordsOf(scriptWordsOf(statement)?.[1] ?? '') ?? [];
}

/** The checks defined so far. keepalived does not find one that is defined after its use. */
export class Tracking {
  readonly files = new Map<string, TrackFile>();
  readonly scripts = new Map<string, VrrpScript>();
  readonly processes = new Map<string, Weighted>();
  readonly bfds = new Map<string, Weighted>();
  readonly #values: Values;

  constructor(values: Values) {
    this.#values = values;
  }

  defineFile(name: string, block: Statement): void {
    const [file, ...moreFiles] = all(block.body, 'file');
    const [weight, ...moreWeights] = all(block.body, 'weight');
    for (const it of [...moreFiles, ...moreWeights]) {
      this.#values.ignore(it, `a second ${it.keyword}`);
    }
    const path = this.#values.only(file);
    if (path === null) this.#values.ignore(block, `track_file ${name}, which has no file`);
    else {
      const defaults = { name, weight: 1, reverse: false };
      this.files.set(name, { ...this.#weighted(weight, weight?.words, defaults), file: path });
    }
  }

  defineScript(name: string, block: Statement, scriptUser: readonly string[]): void {
    const [script, weight, user, interval] = ['script', 'weight', 'user', 'interval'].map((it) =>
      all(block.body, it).at(-1),
    );
    const command = commandOf(script?.text ?? '');
    if (command.length === 0) {
      this.#values.ignore(script ?? block, `vrrp_script ${name}, which has no valid script`);
      return;
    }
    this.scripts.set(name, {
      ...this.#weighted(weight, weight?.words, { name, weight: 0, reverse: false }),
      command,
      intervalMs: 1_000 * Math.max(1, Number(interval?.words[0]) || 1),
      runsAs: user?.words ?? scriptUser,
    });
  }

  /** A `vrrp_track_process` or a `bfd_instance`. */
  defineIn(known: Map<string, Weighted>, name: string, block: Statement): void {
    const [weight] = all(block.body, 'weight');
    known.set(name, this.#weighted(weight, weight?.words, { name, weight: 0, reverse: false }));
  }

  tracker(name: string, block: Statement): Tracker {
    const checks = checkKinds.flatMap((kind) => this.#uses(block, kind));
    return {
      name,
      place: { file: block.file, line: block.line },
      checks: checks.filter((it) => it.name !== OFFSET_NAME),
      trackFiles: checks.filter(({ kind }) => kind === 'file'),
      trackScripts: checks.filter(({ kind }) => kind === 'script'),
    };
  }

  #definition(kind: Check['kind'], name: string): Weighted | undefined {
    if (kind === 'interface') return { name, weight: 0, reverse: false };
    const { files: file, scripts: script, processes: process, bfds: bfd } = this;
    return { file, script, process, bfd }[kind].get(name);
  }

  /** Lines of the form `NAME [weight N [reverse|noreverse]]`. */
  #uses(block: Statement, kind: Check['kind']): readonly Check[] {
    const list = `track_${kind}`;
    const uses = new Map<string, Check>();
    for (const it of all(block.body, list).flatMap(({ body }) => body)) {
      const defined = this.#definition(kind, it.keyword);
      const [option, ...rest] = it.words;
      const what = `${list} ${it.keyword}`;
      if (defined === undefined) this.#values.ignore(it, `${what}, which is not defined above`);
      else if (uses.has(it.keyword)) this.#values.ignore(it, `a second ${what}`);
      else if (option !== undefined && (option !== 'weight' || rest.length === 0)) {
        this.#values.ignore(it, `${what}: only weight NUMBER may follow the name`);
      } else uses.set(it.keyword, { ...this.#weighted(it, rest, defined), kind, statement: it });
    }
    return [...uses.values()];
  }

  #weighted(
    it: Statement | undefined,
    [text, direction]: readonly string[] = [],
    { name, weight, reverse }: Weighted,
  ): Weighted {
    const isKnown = direction === 'reverse' || direction === 'noreverse';
    if (it !== undefined && direction !== undefined && !isKnown) {
      this.#values.ignore(it, `${direction} after the weight`);
    }
    return {
      name,
      weight: this.#values.number('weight', it, text ?? null) ?? weight,
      reverse: isKnown ? direction === 'reverse' : reverse,
    };
  }
}
