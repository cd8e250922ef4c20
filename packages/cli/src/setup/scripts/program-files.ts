import { existsSync, readdirSync, readFileSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { decodeText } from '@raftwall/daemon/config';

export type Content =
  | { readonly kind: 'shell' | 'other language' | 'binary'; readonly text: string }
  | { readonly kind: 'unreadable'; readonly reason: string };

const systemDirectories = ['/usr/sbin', '/usr/bin', '/sbin', '/bin'];
/** The PATH of a systemd service. */
export const servicePath: readonly string[] = [
  '/usr/local/sbin',
  '/usr/local/bin',
  ...systemDirectories,
];
export const shellName = /^(ba|da|a|k)?sh$/;
const bytesMax = 2 ** 20;

/** Finds the programs that scripts name: below `--root` first, and then on this machine. */
export class ProgramFiles {
  readonly #root: string;
  readonly #found = new Map<string, string | null>();
  readonly #systemDirectories: readonly string[];

  constructor(root: string) {
    this.#root = root;
    this.#systemDirectories = [...systemDirectories, '/etc/init.d'].flatMap((it) =>
      this.#places(it),
    );
  }

  /** @param directories where a relative name is searched */
  find(name: string, directories: readonly string[]): string | null {
    const key = [name, ...directories].join('\0');
    const known = this.#found.get(key);
    if (known !== undefined) return known;
    const paths = name.startsWith('/') ? [name] : directories.map((it) => join(it, name));
    const path = paths.flatMap((it) => this.#places(it)).find(mayExist) ?? null;
    this.#found.set(key, path);
    return path;
  }

  /** The paths that match a `*` in the last component. */
  matches(pattern: string): readonly string[] {
    const directory = this.#places(dirname(pattern)).find(existsSync);
    if (directory === undefined) return [];
    const name = basename(pattern).replace(/[^\w*]/g, '\\$&');
    const form = new RegExp(`^(?!\\.)${name.replace(/\*+/g, '.*')}$`);
    try {
      return readdirSync(directory)
        .filter((it) => form.test(it))
        .map((it) => join(directory, it));
    } catch {
      // The caller reports that it cannot read this path.
      return [pattern];
    }
  }

  /** Whether the path is in a directory of the distribution's programs. */
  isSystem(path: string): boolean {
    return this.#systemDirectories.includes(dirname(path));
  }

  #places(path: string): readonly string[] {
    return [join(this.#root, path), path];
  }
}

export function contentOf(path: string): Content {
  try {
    const stats = statSync(path);
    if (!stats.isFile()) return { kind: 'unreadable', reason: 'is not a regular file' };
    if (stats.size > bytesMax) return { kind: 'unreadable', reason: 'is larger than 1 MiB' };
    const bytes = readFileSync(path);
    // Decoding a whole executable is slow, and it is only searched for a name.
    const isElf = bytes.toString('latin1', 0, 4) === '\x7fELF';
    const text = isElf ? bytes.toString('latin1') : decodeText(bytes);
    if (text.includes('\0')) return { kind: 'binary', text };
    const interpreter = /^#!(.*)/.exec(text)?.[1] ?? 'sh';
    const isShell = interpreter.split(/\s+/).some((it) => shellName.test(basename(it)));
    return { kind: isShell ? 'shell' : 'other language', text };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return { kind: 'unreadable', reason: `cannot be read (${code})` };
  }
}

export function statsOf(path: string): Stats | null {
  return existsSync(path) ? statSync(path) : null;
}

/** A directory that this user cannot enter may hold the file. */
function mayExist(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES';
  }
}
