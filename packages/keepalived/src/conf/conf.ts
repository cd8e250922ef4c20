import { hostname } from 'node:os';
import { expand } from './expansion.ts';
import { withFailbackDelays } from './failback-delay.ts';
import type { Drafts, Line } from './files.ts';
import { instanceOf, type VrrpInstance } from './instance.ts';
import type { OwnInclude } from './own-files.ts';
import { type Remark, Remarks } from './remarks.ts';
import { all, type Statement, statementsOf } from './statements.ts';
import { additionsIn, type TakeoverAdditions } from './takeover.ts';
import { type Tracker, type TrackFile, Tracking, type VrrpScript } from './tracking.ts';
import { Values } from './values.ts';

export interface SyncGroup extends Tracker {
  readonly members: readonly string[];
  /** `sync_group_tracking_weight`: without it keepalived ignores most weighted checks of the members. */
  readonly isWeighted: boolean;
  /** `notify_priority_changes`; null if it is not set. */
  readonly notifiesPriority: boolean | null;
}

/** A `vrrp_notify_fifo` or `notify_fifo`. */
interface NotifyFifo {
  readonly path: string;
  /** The user named after the path. */
  readonly user: string | null;
}

/** The VRRP settings of a keepalived.conf that raftwall depends on. */
export interface KeepalivedConf {
  readonly fifos: readonly NotifyFifo[];
  readonly trackFiles: readonly TrackFile[];
  readonly scripts: readonly VrrpScript[];
  readonly groups: readonly SyncGroup[];
  readonly instances: readonly VrrpInstance[];
  /** `vrrp_notify_priority_changes`. A group or an instance can override it. */
  readonly notifiesPriority: boolean;
  /** Whether it has a `virtual_server` but no IPVS sync daemon. */
  readonly hasUnsyncedIpvs: boolean;
  /** `enable_script_security` */
  readonly hasScriptSecurity?: boolean;
  /** `vrrp_rt_priority` */
  readonly isRealtime?: boolean;
  /** The command lines that keepalived runs at a change of state. */
  readonly notifyCommands?: readonly string[];
  readonly additions?: TakeoverAdditions;
  readonly remarks: readonly Remark[];
}

/**
 * Reads a keepalived.conf and the files that it includes, as keepalived 2.2.7 does.
 *
 * @param configId keepalived's `--config-id`, for `@` conditionals. The default is keepalived's: the short host name.
 * @throws {KeepalivedConfError} If a file cannot be read, or a limit is exceeded.
 */
export function readKeepalivedConf(file: string, configId?: string): KeepalivedConf {
  return readKeepalivedSource(file, configId).conf;
}

/** A configuration with the statements that it was read from. */
export interface KeepalivedSource {
  readonly file: string;
  /** The main file and all that it includes. */
  readonly files: readonly string[];
  /** Its `include` lines for the files that raftwall writes. */
  readonly ownIncludes: readonly OwnInclude[];
  readonly configId: string | undefined;
  readonly conf: KeepalivedConf;
  readonly top: readonly Statement[];
  /** The ids that `@` conditionals name, and whether this host's is among them. */
  readonly conditionalIds: readonly string[];
  readonly isNamed: boolean;
}

/** As `readKeepalivedConf`. @param drafts Are read instead of the files on disk. */
export function readKeepalivedSource(
  file: string,
  configId: string | undefined,
  drafts: Drafts = new Map(),
): KeepalivedSource {
  const remarks = new Remarks();
  const present = parse(file, configId, drafts, remarks);
  const instances = withFailbackDelays(
    present,
    {
      rewritten: (rewrite) => parse(file, configId, drafts, new Remarks(), rewrite),
      withContents: (contents) => parse(file, configId, contents, new Remarks()),
    },
    new Values(remarks),
  );
  const { written: _, ...source } = present;
  const additions = additionsIn(source.top);
  return { ...source, conf: { ...source.conf, instances, additions, remarks: remarks.list() } };
}

/** The configuration as keepalived sees it. */
function parse(
  file: string,
  configId: string | undefined,
  drafts: Drafts,
  remarks: Remarks,
  rewrite?: (line: string) => string,
): KeepalivedSource & { readonly written: readonly Line[] } {
  const id = configId ?? hostname().replace(/\..*/, '');
  const expansion = expand(file, id, remarks, drafts, rewrite);
  const { lines, written, files, ownIncludes, conditionals } = expansion;
  const [firstConditional] = conditionals.values();
  if (configId === undefined && firstConditional !== undefined && !conditionals.has(id)) {
    const problem = `no @ conditional names this host, ${id}`;
    remarks.add(firstConditional, `${problem}: give keepalived's config id with --keepalived-id`);
  }
  const top = statementsOf(lines, remarks);
  const values = new Values(remarks);
  const globals = all(top, 'global_defs').flatMap(({ body }) => body);
  const fifos = fifosOf(globals, values, remarks);
  const definitions = definitionsOf(top, globals, values);
  const hasUnsyncedIpvs = all(top, 'virtual_server').length > 0 && !syncsIpvs(top, globals);
  const conf = { fifos, ...definitions, hasUnsyncedIpvs, remarks: remarks.list() };
  const conditionalIds = [...conditionals.keys()];
  return {
    file,
    files,
    ownIncludes,
    written,
    configId,
    conf,
    top,
    conditionalIds,
    isNamed: conditionals.has(id),
  };
}

function syncsIpvs(top: readonly Statement[], globals: readonly Statement[]): boolean {
  const inInstances = all(top, 'vrrp_instance').flatMap(({ body }) => body);
  const found = [all(globals, 'lvs_sync_daemon'), all(inInstances, 'lvs_sync_daemon_interface')];
  return found.flat().length > 0;
}

function notifyCommandsIn(top: readonly Statement[]): readonly string[] {
  return all(top, 'global_defs', 'vrrp_sync_group', 'vrrp_instance')
    .flatMap(({ body }) => body)
    .filter(({ keyword }) => /^notify(?:_master|_backup|_fault)?$|_fifo_script$/.test(keyword))
    .flatMap(({ words }) => words[0] ?? []);
}

function fifosOf(
  globals: readonly Statement[],
  values: Values,
  remarks: Remarks,
): readonly NotifyFifo[] {
  const [scriptUser] = all(globals, 'script_user');
  return ['vrrp_notify_fifo', 'notify_fifo'].flatMap((keyword) => {
    const [fifo, ...more] = all(globals, keyword);
    for (const it of more) values.ignore(it, `a second ${keyword}`);
    const path = values.word(fifo);
    if (fifo === undefined || path === null) return [];
    const user = fifo.words[1] ?? null;
    // keepalived 2.2.7 starts with this, but at a reload it needs the FIFO's default user before it has read script_user.
    if (user === null && scriptUser && globals.indexOf(scriptUser) > globals.indexOf(fifo)) {
      const problem = `script_user follows ${keyword}, so keepalived 2.2 drops the FIFO and all scripts at its next reload`;
      remarks.add(scriptUser, problem);
    }
    return [{ path, user }];
  });
}

function definitionsOf(
  top: readonly Statement[],
  globals: readonly Statement[],
  values: Values,
): Omit<KeepalivedConf, 'fifos' | 'hasUnsyncedIpvs' | 'remarks'> {
  const defaults = {
    version: values.number('version', all(globals, 'vrrp_version').at(-1)) ?? 2,
    isStrict: all(globals, 'vrrp_strict').length > 0,
    answersHigherPriority:
      values.switch(all(globals, 'vrrp_higher_prio_send_advert').at(-1)) ?? false,
  };
  const tracking = new Tracking(values);
  const groups = new Map<string, SyncGroup>();
  const instances = new Map<string, VrrpInstance>();
  let scriptUser: readonly string[] = [];
  for (const block of top.filter(({ isUnknown }) => !isUnknown)) {
    const { keyword, body } = block;
    const define = (known: ReadonlyMap<string, unknown>, add: (name: string) => void): void => {
      const name = block.words.length === 1 ? values.word(block) : null;
      if (name === null) values.ignore(block, `${block.text}, which must have exactly one name`);
      else if (known.has(name)) values.ignore(block, `a second ${keyword} ${name}`);
      else add(name);
    };
    if (keyword === 'global_defs') {
      scriptUser = all(body, 'script_user').at(-1)?.words ?? scriptUser;
    } else if (keyword.endsWith('track_file')) {
      define(tracking.files, (name) => tracking.defineFile(name, block));
    } else if (keyword === 'vrrp_script') {
      define(tracking.scripts, (name) => tracking.defineScript(name, block, scriptUser));
    } else if (keyword === 'vrrp_track_process' || keyword === 'bfd_instance') {
      const known = keyword === 'bfd_instance' ? tracking.bfds : tracking.processes;
      define(known, (name) => tracking.defineIn(known, name, block));
    } else if (keyword === 'vrrp_sync_group') {
      define(groups, (name) =>
        groups.set(name, groupOf(tracking.tracker(name, block), body, values)),
      );
    } else if (keyword === 'vrrp_instance') {
      define(instances, (name) =>
        instances.set(name, instanceOf(tracking.tracker(name, block), body, defaults, values)),
      );
    }
  }
  return {
    notifiesPriority: values.switch(all(globals, 'vrrp_notify_priority_changes').at(-1)) ?? false,
    hasScriptSecurity: all(globals, 'enable_script_security').length > 0,
    isRealtime: all(globals, 'vrrp_rt_priority').length > 0,
    notifyCommands: notifyCommandsIn(top),
    trackFiles: [...tracking.files.values()],
    scripts: [...tracking.scripts.values()],
    groups: withoutSharedMembers(groups.values(), values),
    instances: [...instances.values()],
  };
}

function groupOf(tracker: Tracker, body: readonly Statement[], values: Values): SyncGroup {
  const [list, ...more] = all(body, 'group');
  for (const it of more) values.ignore(it, 'a second group');
  return {
    ...tracker,
    members: (list?.body ?? []).flatMap(({ keyword, words }) => [keyword, ...words]),
    notifiesPriority: values.switch(all(body, 'notify_priority_changes').at(-1)),
    isWeighted: all(body, 'sync_group_tracking_weight', 'global_tracking').length > 0,
  };
}

/** An instance belongs to the first group that names it. */
function withoutSharedMembers(groups: Iterable<SyncGroup>, values: Values): readonly SyncGroup[] {
  const taken = new Set<string>();
  return Array.from(groups, (group) => {
    const members = group.members.filter((name) => {
      const isFree = !taken.has(name);
      if (!isFree) values.ignore(group.place, `${name} in ${group.name}: it is already in a group`);
      taken.add(name);
      return isFree;
    });
    return { ...group, members };
  });
}

/** The scripts that have `file` as an argument, or as a word of a shell command. */
export function scriptsReading({ scripts }: KeepalivedConf, file: string): readonly VrrpScript[] {
  const spaced = (text: string): string => ` ${text.replace(/[\s'"]/g, ' ')} `;
  return scripts.filter(({ command }) => spaced(command.join(' ')).includes(spaced(file)));
}
