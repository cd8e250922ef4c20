import { basename } from 'node:path';
import { type Effect, effect, isCall, type Span, throughCall } from './effects.ts';
import {
  flushesFlows,
  isPassive,
  isRuntimeFile,
  launchedBy,
  managesConntrackd,
  namesConntrackd,
  operandsOf,
} from './known-commands.ts';
import { contentOf, ProgramFiles, servicePath, shellName, statsOf } from './program-files.ts';
import { ShellReader } from './shell-reader.ts';
import { ShellValues, UNKNOWN } from './shell-values.ts';

export interface ProgramReaderOptions {
  /** `/` without `--root`. */
  readonly root: string;
  /** The LockFile of conntrackd.conf. */
  readonly lockFile: string | null;
  /** keepalived tracks the exit code, so a command that only reads counts too. */
  readonly isCheck: boolean;
}

interface Invocation {
  readonly program: string;
  readonly args: readonly string[];
  readonly at: Span;
  /** The caller's. */
  readonly shell: ShellReader;
  readonly isSourced?: boolean;
}

/** Beyond this, only the scripts that have not been read yet are followed. */
const scriptsMax = 100;
const depthMax = 10;
/** Marks a script of the site among the distribution's programs. */
const failoverWord = /conntrackd|keepalived|primary-backup/;

/** Finds the effects of one command, and of the scripts that it runs. A command that is not known counts as an action of the site. */
export class ProgramReader {
  readonly #files: ProgramFiles;
  readonly #lockFile: string | null;
  readonly #isCheck: boolean;
  /** The command lines of the scripts that are being read. */
  readonly #open = new Set<string>();
  readonly #seen = new Set<string>();
  #scripts = 0;

  constructor({ root, lockFile, isCheck }: ProgramReaderOptions) {
    this.#files = new ProgramFiles(root);
    this.#lockFile = lockFile;
    this.#isCheck = isCheck;
  }

  read(
    command: readonly string[],
    at: Span,
    shell: ShellReader = this.#newShell([]),
  ): readonly Effect[] {
    const [program, ...args] = command;
    // An option comes first if the program's variable is empty, and then nothing runs.
    if (program === undefined || program.startsWith('-')) return [];
    const invocation = { program, args, at, shell };
    const path = this.#find(invocation);
    // The name of a site's own script proves nothing.
    const isStandard = !program.includes('/') || this.#files.isSystem(program);
    const isKnownByName = path === null ? isStandard : this.#files.isSystem(path);
    if (basename(program) === 'conntrackd') {
      const content = path === null ? null : contentOf(path);
      const script = content?.kind === 'shell' ? content.text : null;
      const isOurWrapper = script?.includes('RAFTWALL_SOCKET');
      if (isOurWrapper) return [effect('own', at, program)];
      if (isKnownByName || script === null) return [effect('call', at, 'conntrackd')];
    }
    return (isKnownByName ? this.#knownCommand(invocation) : null) ?? this.#program(invocation);
  }

  #knownCommand(invocation: Invocation): readonly Effect[] | null {
    const { program, args, at, shell } = invocation;
    const name = basename(program);
    const [first = UNKNOWN, ...rest] = operandsOf(args);
    const checksItsFile = this.#isCheck && args.some((it) => isRuntimeFile(it, this.#lockFile));
    if (checksItsFile || managesConntrackd(name, args)) return [effect('call', at, name)];
    if (flushesFlows(name, args))
      return [effect('call', at, 'conntrack -F, which would delete the replicated flows')];
    if (isPassive(name, args, this.#lockFile)) return [];
    if (name === 'eval') return this.#inline(args.join(' '), at, shell);
    if (name === 'trap') return rest.length === 0 ? [] : this.#inline(first, at, shell);
    if (name === 'run-parts') {
      const directory = args.find((it) => it.startsWith('/')) ?? first;
      return this.#program({ ...invocation, program: `${directory}/*`, args: [UNKNOWN] });
    }
    const script = { ...invocation, program: first, args: args.slice(args.indexOf(first) + 1) };
    if (name === '.' || name === 'source') return this.#program({ ...script, isSourced: true });
    if (shellName.test(name)) {
      const isInline = args.slice(0, args.indexOf(first)).some((it) => /^-\w*c/.test(it));
      return isInline
        ? this.#inline(first, at, this.#newShell(script.args, shell))
        : this.#program(script);
    }
    const launched = launchedBy(name, args);
    return launched && this.read(launched, at, shell);
  }

  #program(invocation: Invocation): readonly Effect[] {
    const { program, args, at, isSourced } = invocation;
    if (program.includes(UNKNOWN)) {
      const unchecked = effect('unchecked', at, 'the command is known only when the script runs');
      return [unchecked, ...this.#callsAmong(args, invocation)];
    }
    if (/^\/.*\*/.test(program)) return this.#directory(invocation);
    const path = this.#find(invocation);
    // Scripts source optional files, such as those in /etc/default.
    if (path === null && isSourced && program.startsWith('/')) return [];
    const isStandard = path === null ? !program.includes('/') : this.#files.isSystem(path);
    const effects =
      path === null
        ? [effect('unchecked', at, `${program} does not exist`)]
        : this.#file(path, invocation);
    if (effects.some(isCall)) return throughCall(effects, at, program);
    const own = isStandard ? [effect('own', at, program)] : effects;
    const isOpaque = own.some(({ file }) => file === at.file);
    return [...own, ...(isOpaque ? this.#callsAmong(args, invocation) : [])];
  }

  /** The site may add a script to the directory later, so the loop itself is an action of the site. */
  #directory(invocation: Invocation): readonly Effect[] {
    const { program, at, isSourced } = invocation;
    const paths = this.#files.matches(program).filter((it) => isSourced || mayRun(it));
    return [effect('own', at, program), ...paths.flatMap((it) => this.#file(it, invocation))];
  }

  /** A program that is not known may run its arguments. */
  #callsAmong(words: readonly string[], invocation: Invocation): readonly Effect[] {
    const { program, at } = invocation;
    const isInterpreter = /^(python|perl|ruby|node|php)[\d.]*$/.test(basename(program));
    return words.flatMap((word) => {
      const path = word.startsWith('/') ? this.#files.find(word.split(' ')[0]!, []) : null;
      if (path !== null && statsOf(path)?.isDirectory()) return [];
      if (namesConntrackd(word)) return [effect('call', at, 'conntrackd')];
      if (path === null || !(isInterpreter || mayRun(path))) return [];
      const effects = this.#file(path, { ...invocation, args: [UNKNOWN] });
      return throughCall(effects, at, path).filter(isCall);
    });
  }

  #file(path: string, invocation: Invocation): readonly Effect[] {
    const { args, at, shell, isSourced } = invocation;
    const content = contentOf(path);
    if (content.kind === 'unreadable')
      return [effect('unchecked', at, `${path} ${content.reason}`)];
    if (content.kind === 'binary') {
      const isUser = !this.#files.isSystem(path) && content.text.includes('conntrackd');
      const unchecked = effect('unchecked', at, `${path} is a binary`);
      return isUser ? [unchecked, effect('call', at, path)] : [unchecked];
    }
    // Some branch of a tool such as `service` runs every init script, including conntrackd's.
    const isTool = this.#files.isSystem(path) && !isSourced && !failoverWord.test(content.text);
    if (isTool) return [effect('own', at, path)];
    return this.#nested(path, args, at, () => {
      if (content.kind !== 'shell') return this.#otherLanguage(path, content.text, invocation);
      const reader = isSourced ? shell : this.#newShell([path, ...args], shell);
      return reader.readFile(path, content.text);
    });
  }

  /** Only the names and paths in such a script are checked. */
  #otherLanguage(file: string, text: string, invocation: Invocation): readonly Effect[] {
    const calls = text.split('\n').flatMap((line, index) => {
      const words = line.replace(/(^|\s)#.*/, '').match(/[\w./-]+/g) ?? [];
      const at = { file, line: index + 1, lastLine: index + 1 };
      return this.#callsAmong(words, { ...invocation, program: file, at });
    });
    return [effect('unchecked', invocation.at, `${file} is not a shell script`), ...calls];
  }

  #inline(code: string, at: Span, shell: ShellReader): readonly Effect[] {
    return this.#nested(code, [], at, () => shell.readInline(code, at));
  }

  /** A script that runs itself with the same arguments has no further effects. */
  #nested(
    script: string,
    args: readonly string[],
    at: Span,
    read: () => readonly Effect[],
  ): readonly Effect[] {
    const commandLine = [script, ...args].join(' ');
    if (this.#open.has(commandLine)) return [];
    this.#scripts += 1;
    const isOverLimit = this.#scripts > scriptsMax && this.#seen.has(script);
    if (isOverLimit || this.#open.size > depthMax)
      return [effect('unchecked', at, 'the scripts run each other too often')];
    this.#seen.add(script);
    this.#open.add(commandLine);
    const effects = read();
    this.#open.delete(commandLine);
    return effects;
  }

  #find({ program, shell: { values } }: Invocation): string | null {
    if (program === '.') return null;
    const path = [...values.get('PATH').flatMap((it) => it.split(':')), ...servicePath];
    const directories = [...(program.includes('/') ? [] : path), ...values.get('PWD')];
    return this.#files.find(
      program,
      directories.filter((it) => it.startsWith('/')),
    );
  }

  #newShell(positional: readonly string[], parent?: ShellReader): ShellReader {
    return new ShellReader(new ShellValues(positional, parent?.values), this.read.bind(this));
  }
}

function mayRun(path: string): boolean {
  const stats = statsOf(path);
  return stats === null || (stats.isFile() && (stats.mode & 0o111) !== 0);
}
