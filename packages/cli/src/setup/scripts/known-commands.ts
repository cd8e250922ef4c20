import { basename } from 'node:path';

const setOf = (names: string): ReadonlySet<string> => new Set(names.split(/\s+/));

/** They log, read, or change only the shell that runs them. */
const passive = setOf(`: [ basename break cat cd continue cut declare dirname echo exit export expr
  false getopts grep head id local logger printf ps pwd read readlink readonly realpath return set
  shift shopt sleep tail test tr true type typeset umask uname unset wait wc which whoami`);
const processTools = setOf(
  'grep invoke-rc.d killall pgrep pidof pkill ps rc-service service systemctl',
);
const serviceVerbs = setOf('is-active reload reset-failed restart start status stop try-restart');
/** They run their arguments as a command. */
const launchers = setOf('command env exec flock nice nohup setsid sudo timeout');

/** Whether an argument is conntrackd's program or unit, or a command line that runs it. */
export function namesConntrackd(argument: string): boolean {
  return /(^|\/)(c|\[c\])onntrackd(\.service)?$|\bconntrackd\s+-\w/.test(argument);
}

/** Whether the command starts, stops or searches for conntrackd, and nothing else. */
export function managesConntrackd(name: string, args: readonly string[]): boolean {
  const targets = operandsOf(args).filter((it) => !serviceVerbs.has(it));
  return processTools.has(name) && targets.length > 0 && targets.every(namesConntrackd);
}

/** Whether the file exists only while conntrackd runs. @param lockFile that of conntrackd.conf */
export function isRuntimeFile(path: string, lockFile: string | null): boolean {
  return path === lockFile || /^conntrackd?\.(lock|ctl|sock|pid)$/.test(basename(path));
}

/** Scripts empty the kernel's table before conntrackd commits its cache. */
export function flushesFlows(name: string, args: readonly string[]): boolean {
  return name === 'conntrack' && args.some((it) => it === '-F' || it === '--flush');
}

/** Whether the site loses only log lines if the command no longer runs. @param lockFile that of conntrackd.conf */
export function isPassive(name: string, args: readonly string[], lockFile: string | null): boolean {
  const operands = operandsOf(args);
  switch (name) {
    case 'rm':
      return operands.every((it) => isRuntimeFile(it, lockFile));
    case 'tee':
      return operands.every((it) => isLog(it, args.includes('-a')));
    case 'date':
      return args.every((it) => /^(\+|-[uRI]|--(iso|rfc|utc))/.test(it));
    case 'hostname':
      return operands.length === 0;
    case 'command':
      return args[0] === '-v';
    default:
      return passive.has(name);
  }
}

/** Any other file that a script writes may hold a state that another program reads. */
export function isLog(path: string, isAppended: boolean): boolean {
  if (/^\/dev\/(null|stdout|stderr|console|kmsg)$/.test(path)) return true;
  return isAppended && /^\/var\/log\/|\.log$/.test(path);
}

/** The command after `sudo`, `timeout 5` and the like; null if this is no such launcher. */
export function launchedBy(name: string, args: readonly string[]): readonly string[] | null {
  if (!launchers.has(name)) return null;
  const start = args.findIndex((it) => !/^(-|[\d.]+[smh]?$|\w+=)/.test(it));
  if (start < 0) return [];
  const command = args.slice(name === 'flock' ? start + 1 : start);
  return command[0] === '-c' ? ['sh', ...command] : command;
}

export function operandsOf(args: readonly string[]): readonly string[] {
  return args.filter((it) => !it.startsWith('-'));
}
