import { realpathSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import {
  blockFileOf,
  globalFileOf,
  type KeepalivedSource,
  ownDirectoryOf,
  type Statement,
} from '@raftwall/keepalived/conf';
import type { SourceEditor } from './source-editor.ts';

const heading = '# Written by raftwall. Do not edit: `raftwall keepalived-update` writes it again.';

/** Writes raftwall's lines into its own files, and adds the `include` lines that keepalived.conf lacks. */
export class IncludedFiles {
  readonly #source: KeepalivedSource;
  readonly #editor: SourceEditor;

  /** A file that is included and gets no lines is left empty. */
  constructor(source: KeepalivedSource, editor: SourceEditor) {
    this.#source = source;
    this.#editor = editor;
    const directory = ownDirectoryOf(source.file);
    for (const { path } of source.ownIncludes) {
      if (dirname(path) === directory) this.#write(path, []);
    }
  }

  /** keepalived resolves names as it reads, so these lines come first. */
  setGlobal(lines: readonly string[]): void {
    const { file, conf } = this.#source;
    const path = globalFileOf(file);
    this.#write(path, lines);
    if (!this.#isIncluded(path)) this.#editor.prepend(file, includeLine(path, file));
    // keepalived ignores a first line with a byte-order mark.
    if (conf.remarks.some(({ severity }) => severity === 'error'))
      this.#editor.dropByteOrderMark(file);
  }

  /** For a `vrrp_sync_group` or a `vrrp_instance`. The last line with a keyword counts, so these lines come last. */
  setBlock(head: Statement, lines: readonly string[]): void {
    if (lines.length === 0) return;
    const kind = head.keyword === 'vrrp_instance' ? 'instance' : 'group';
    const path = blockFileOf(this.#source.file, kind, head.words[0]!);
    this.#write(path, lines);
    if (!this.#isIncluded(path)) this.#editor.append(head, includeLine(path, head.file));
  }

  #isIncluded(path: string): boolean {
    return this.#source.ownIncludes.some((it) => it.path === path);
  }

  #write(path: string, lines: readonly string[]): void {
    this.#editor.write(path, `${[heading, ...lines].join('\n')}\n`);
  }
}

/** A relative path is the same on all firewalls, also below `--root`. */
function includeLine(path: string, from: string): string {
  return `include ${relative(realpathSync.native(dirname(from)), path)}`;
}
