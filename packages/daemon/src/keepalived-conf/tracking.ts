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
  /** User and optional group, from its `user` or from `script_user`. Empty: keepalived's default. */
  readonly runsAs: readonly string[];
}

/** What a group and an instance have in common. */
export interface Tracker {
  readonly name: string;
  readonly place: Place;
  readonly trackFiles: readonly Weighted[];
  readonly trackScripts: readonly Weighted[];
}

/** The track files and scripts defined so far. keepalived does not find one that is defined after its use. */
export class Tracking {
  readonly files = new Map<string, TrackFile>();
  readonly scripts = new Map<string, VrrpScript>();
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
    const [script, weight, user] = ['script', 'weight', 'user'].map((it) =>
      all(block.body, it).at(-1),
    );
    // The first pass takes the command from the statement, and the second splits it into arguments.
    const command = scriptWordsOf(scriptWordsOf(script?.text ?? '')?.[1] ?? '') ?? [];
    if (command.length === 0) {
      this.#values.ignore(script ?? block, `vrrp_script ${name}, which has no valid script`);
      return;
    }
    this.scripts.set(name, {
      ...this.#weighted(weight, weight?.words, { name, weight: 0, reverse: false }),
      command,
      runsAs: user?.words ?? scriptUser,
    });
  }

  tracker(name: string, block: Statement): Tracker {
    return {
      name,
      place: { file: block.file, line: block.line },
      trackFiles: this.#uses(block, 'track_file', this.files),
      trackScripts: this.#uses(block, 'track_script', this.scripts),
    };
  }

  /** Lines of the form `NAME [weight N [reverse|noreverse]]`. */
  #uses(block: Statement, list: string, known: ReadonlyMap<string, Weighted>): readonly Weighted[] {
    const uses = new Map<string, Weighted>();
    for (const it of all(block.body, list).flatMap(({ body }) => body)) {
      const defined = known.get(it.keyword);
      const [option, ...rest] = it.words;
      const what = `${list} ${it.keyword}`;
      if (defined === undefined) this.#values.ignore(it, `${what}, which is not defined above`);
      else if (uses.has(it.keyword)) this.#values.ignore(it, `a second ${what}`);
      else if (option !== undefined && (option !== 'weight' || rest.length === 0)) {
        this.#values.ignore(it, `${what}: only weight NUMBER may follow the name`);
      } else uses.set(it.keyword, this.#weighted(it, rest, defined));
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
