import { cp, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import ts from 'typescript';

const raftSource = join(import.meta.dirname, '..', '..', 'src');
const modules = join(import.meta.dirname, '..', '..', '..', '..', 'node_modules');

/** One change of the sources: `from` must stand exactly once in `file`. */
export interface Patch {
  /** Below the sources' directory. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

function compile(text: string): string {
  const compilerOptions = {
    target: ts.ScriptTarget.ES2023,
    module: ts.ModuleKind.ESNext,
    rewriteRelativeImportExtensions: true,
    verbatimModuleSyntax: true,
  };
  return ts.transpileModule(text, { compilerOptions }).outputText;
}

function patched(text: string, { file, from, to }: Patch): string {
  const parts = text.split(from);
  if (parts.length !== 2) {
    throw new Error(`${file} has ${parts.length - 1} places like this, expected one: ${from}`);
  }
  return parts.join(to);
}

/** The library's sources as they are now, compiled, so that worker threads run them at full speed and broken on purpose. */
export class CompiledSources {
  readonly #source: string;
  readonly #directory: string;

  private constructor(source: string, directory: string) {
    this.#source = source;
    this.#directory = directory;
  }

  /** @param folders what is compiled of `source` */
  static async make(source = raftSource, folders = ['.']): Promise<CompiledSources> {
    const directory = await mkdtemp(join(tmpdir(), 'raft-ts-sources-'));
    const compiled = new CompiledSources(source, directory);
    const options = { recursive: true, filter: (path: string) => basename(path) !== 'dist' };
    for (const it of folders) await cp(join(source, it), join(directory, it), options);
    const names = await readdir(directory, { recursive: true });
    await writeFile(join(directory, 'package.json'), '{ "type": "module" }\n');
    await symlink(modules, join(directory, 'node_modules'));
    for (const name of names.filter((file) => file.endsWith('.ts'))) await compiled.#compile(name);
    return compiled;
  }

  /** A compiled file, named as its source. */
  url(name: string): URL {
    return pathToFileURL(join(this.#directory, name.replace(/\.ts$/, '.js')));
  }

  /** Breaks the sources, runs `action`, and mends them. */
  async withPatches<T>(patches: readonly Patch[], action: () => Promise<T>): Promise<T> {
    const files = [...new Set(patches.map(({ file }) => file))];
    for (const file of files) {
      const ofFile = patches.filter((patch) => patch.file === file);
      await this.#compile(file, (text) => ofFile.reduce(patched, text));
    }
    try {
      return await action();
    } finally {
      for (const file of files) await this.#compile(file);
    }
  }

  async remove(): Promise<void> {
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #compile(name: string, change = (text: string) => text): Promise<void> {
    const text = change(await readFile(join(this.#source, name), 'utf8'));
    await writeFile(this.url(name), compile(text));
  }
}
