import { existsSync, realpathSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type DaemonConfig, VIRTUAL_ADDRESSES_MAX, writtenConfig } from '@raftwall/daemon/config';
import type { ClusterSettings, PriorityBand } from '@raftwall/daemon/setup';
import {
  KeepalivedConfError,
  type KeepalivedSource,
  placeText,
  readKeepalivedSource,
} from '@raftwall/keepalived/conf';
import { stringify } from 'yaml';
import { CommandError } from '../errors.ts';
import { runRaftwalld } from '../raftwalld.ts';
import { configOf, type Follow, type OwnSettings } from './config-text.ts';
import { conntrackdSections } from './conntrackd.ts';
import { type FileChange, keepalivedChanges } from './file-changes.ts';
import { KeepalivedEdits, type Tuning } from './keepalived-edits.ts';
import { unitWith } from './keepalived-units.ts';
import type { Machine } from './machine.ts';
import { placeFirst, placeJoiner } from './placement.ts';
import { type Grant, readAccessFor } from './read-access.ts';
import type { Hook } from './scripts/hooks.ts';
import { reviewScripts } from './scripts/review.ts';
import { SourceEditor } from './source-editor.ts';
import { vipsOf } from './vrrp-settings.ts';

/** After such a mistake, statements are in other blocks than they seem to be. */
const braceError =
  / has no closing \}$|: \{ is missing after |unknown (keyword|block) (vrrp_instance|vrrp_sync_group|virtual_ipaddress) /;

/** What a command will do on this machine. Making it changes nothing. */
export interface Plan {
  readonly config: DaemonConfig;
  /** Null if raftwall.yaml exists. */
  readonly configChange: FileChange | null;
  readonly keepalivedChanges: readonly FileChange[];
  readonly grants: readonly Grant[];
  /** The priorities to store for later joins. */
  readonly bands: readonly PriorityBand[];
  readonly stopsConntrackd: boolean;
  /** The site's scripts that still use conntrackd. With any, only a trial can start. */
  readonly scriptConflicts: readonly Hook[];
  readonly notes: readonly string[];
}

/** This machine's keepalived.conf; null if there is none, or it has no VIP. @throws {CommandError} If it may be misread, or has too many. */
export function readKeepalived(machine: Machine, id: string): KeepalivedSource | null {
  const { keepalivedFile: file, keepalivedId } = machine;
  if (!existsSync(file)) return null;
  let source = explained(() => readKeepalivedSource(file, keepalivedId));
  if (keepalivedId === undefined && !source.isNamed && source.conditionalIds.includes(id)) {
    source = explained(() => readKeepalivedSource(file, id));
  }
  const { instances, remarks } = source.conf;
  const vipCount = vipsOf(instances).length;
  if (vipCount > VIRTUAL_ADDRESSES_MAX) {
    throw new CommandError(
      `${file} has ${vipCount} VIPs, but a cluster can have at most ${VIRTUAL_ADDRESSES_MAX}`,
      'Nothing was changed. Route the other addresses to a VIP, and remove them from the file.',
    );
  }
  const hasVips = vipCount > 0;
  // Without a VIP, any mistake may be the cause.
  const errors = remarks.map(({ text }) => text).filter((it) => !hasVips || braceError.test(it));
  if (errors.length === 0) return hasVips ? source : null;
  const lines = [...(hasVips ? [] : [`${file} has no VIP`]), ...errors];
  throw new CommandError(lines.join('\n'), 'Nothing was changed. Fix the file, and try again.');
}

/** The plan for a machine without raftwall.yaml. */
export async function planNode(
  settings: ClusterSettings,
  own: OwnSettings,
  machine: Machine,
): Promise<Plan> {
  const source = keepalivedOfNewNode(settings, own, machine);
  const follow: Follow = (group, vips) =>
    source === null
      ? { kind: 'GROUP', name: group === 'default' ? 'G1' : group }
      : unitWith(source.conf, group, vips).followed;
  const { text, config } = configOf(settings.sections, own, machine, follow);
  const owner = machine.owner && { uid: 0, gid: machine.owner.gid };
  const file = { path: machine.configFile, before: null, after: Buffer.from(text), backup: null };
  const tuning = { bands: settings.bands, place: config.node.join ? placeJoiner : placeFirst };
  const plan = await planNewFirewall(config, source, tuning, machine, config.node.join);
  return { ...plan, configChange: { ...file, rights: { mode: 0o640, owner } } };
}

/** @returns Null if the node needs no keepalived.conf, or gets a generated one. @throws {CommandError} If the machine does not fit the cluster. */
export function keepalivedOfNewNode(
  settings: Pick<ClusterSettings, 'sections' | 'isKeepalivedGenerated'>,
  own: Pick<OwnSettings, 'id' | 'isWitness' | 'voters'>,
  machine: Machine,
): KeepalivedSource | null {
  const hasVrrp = settings.sections.vrrp !== undefined && !own.isWitness;
  const source = hasVrrp ? readKeepalived(machine, own.id) : null;
  // raftwalld would take a MASTER for a standby, and delete the flows of its kernel.
  if (source === null && !own.isWitness && machine.isKeepalivedRunning) {
    const hasNoFile = hasVrrp || own.voters.length === 0;
    const cause = hasNoFile
      ? `${machine.keepalivedFile} is missing or has no VIP`
      : 'the cluster does not use it';
    const next = hasNoFile
      ? 'Name its file with --keepalived.'
      : 'Run raftwall init with a keepalived.conf.';
    throw new CommandError(`keepalived is running, but ${cause}`, next);
  }
  if (hasVrrp && source === null && !settings.isKeepalivedGenerated) {
    throw new CommandError(
      `the cluster uses keepalived, but ${machine.keepalivedFile} is missing or has no VIP`,
      'Copy the file from another firewall and adapt its interfaces, name it with --keepalived, or join with --witness.',
    );
  }
  return source;
}

/** As `planFirewall`, for a node that may have no keepalived.conf yet. @param source From `keepalivedOfNewNode`. */
export async function planNewFirewall(
  config: DaemonConfig,
  source: KeepalivedSource | null,
  tuning: Tuning,
  machine: Machine,
  retiresConntrackd: boolean,
): Promise<Plan> {
  const plan = await planFirewall(config, tuning, machine, retiresConntrackd);
  const isGenerated = config.vrrp !== null && !config.node.witness && source === null;
  const generated = isGenerated ? await generate(stringify(writtenConfig(config)), machine) : [];
  // `init` and a trial leave conntrackd running, but the operator must know now what would stop the migration later.
  const keepsConntrackd = !retiresConntrackd || !config.kernel.apply;
  const preview = source !== null && keepsConntrackd ? await reviewScripts(source, machine) : null;
  return {
    ...plan,
    scriptConflicts: preview?.conflicts ?? plan.scriptConflicts,
    notes: [...plan.notes, ...(preview?.notes ?? [])],
    keepalivedChanges: [...plan.keepalivedChanges, ...generated],
  };
}

/** The plan for keepalived and conntrackd beside a node with this configuration. */
export async function planFirewall(
  config: DaemonConfig,
  tuning: Tuning | null,
  machine: Machine,
  retiresConntrackd: boolean,
): Promise<Plan> {
  const isLive = !config.node.witness && config.kernel.apply;
  const sections = isLive ? await conntrackdSections(machine.conntrackdFile) : [];
  const stopsConntrackd = retiresConntrackd && sections.includes('Sync');
  const notes = stopsConntrackd && sections.includes('Helper') ? [helperNote] : [];
  let bands = tuning?.bands ?? [];
  const plan = {
    config,
    configChange: null,
    keepalivedChanges: [],
    grants: [],
    bands,
    stopsConntrackd,
    scriptConflicts: [],
    notes,
  };
  const source = isLive && config.vrrp ? readKeepalived(machine, config.node.id) : null;
  if (source === null) return plan;
  requireReadable(source, machine);
  const editor = new SourceEditor(source.top);
  const edits = new KeepalivedEdits(source, editor, machine);
  const scripts = retiresConntrackd ? await reviewScripts(source, machine) : null;
  notes.push(...(scripts?.notes ?? []));
  try {
    for (const it of scripts?.obsolete ?? []) editor.disable(it);
    if (tuning !== null) bands = edits.apply(config, tuning);
  } catch (error) {
    throw explanation(error);
  }
  const { grants, notes: closed } = readAccessFor(source, machine);
  notes.push(...source.conf.remarks.map(({ text }) => text), ...edits.notes, ...closed);
  const contents = editor.result();
  requireBelowRoot([...contents.keys(), ...grants.map(({ path }) => path)], machine);
  return {
    ...plan,
    grants,
    bands,
    scriptConflicts: scripts?.conflicts ?? [],
    keepalivedChanges: keepalivedChanges(contents, source.file),
  };
}

/** With `--root`, an absolute include must not lead to an edit of the system's own files. */
function requireBelowRoot(paths: readonly string[], { root, keepalivedFile }: Machine): void {
  if (root === '/') return;
  const places = [root, dirname(keepalivedFile), dirname(realpathSync(keepalivedFile))];
  const allowed = places.filter(existsSync).map((it) => join(realpathSync(it), '/'));
  const outside = paths.find((path) => !allowed.some((it) => `${path}/`.startsWith(it)));
  if (outside === undefined) return;
  throw new CommandError(
    `${keepalivedFile} includes ${outside}, which needs a change but is not below ${root}`,
    'Nothing was changed. Make the include relative, or leave out --root.',
  );
}

const helperNote =
  'conntrackd.conf has a Helper section. To keep those helpers, remove the Sync section afterwards and start conntrackd again.';

/** A running keepalived has read such a file differently, and would change its behavior at the reload. */
function requireReadable({ conf }: KeepalivedSource, { isKeepalivedRunning }: Machine): void {
  const error = conf.remarks.find(({ severity }) => severity === 'error');
  // The editor drops a byte-order mark, but needs lines.
  if (error === undefined || !(isKeepalivedRunning || /lines end with CR/.test(error.text))) return;
  throw new CommandError(error.text, 'Fix the file, reload keepalived, and try again.');
}

async function generate(configText: string, machine: Machine): Promise<readonly FileChange[]> {
  const { keepalivedFile, keepalivedId } = machine;
  const present = existsSync(keepalivedFile)
    ? readKeepalivedSource(keepalivedFile, keepalivedId).top
    : [];
  const lost = present.find(({ keyword }) => keyword !== 'global_defs');
  if (lost !== undefined) {
    throw new CommandError(
      `${placeText(lost)}: a generated keepalived.conf would drop this ${lost.keyword}`,
      'Nothing was changed. Add the VIPs to the file, or move it away.',
    );
  }
  const directory = await mkdtemp(join(tmpdir(), 'raftwall-setup-'));
  try {
    const file = join(directory, 'raftwall.yaml');
    await writeFile(file, configText);
    const text = await runRaftwalld(['--keepalived-config', '--config', file]);
    return keepalivedChanges(new Map([[keepalivedFile, Buffer.from(text)]]), keepalivedFile);
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Turns an error about keepalived.conf into one for the operator. */
export function explained<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw explanation(error);
  }
}

function explanation(cause: unknown): unknown {
  if (!(cause instanceof KeepalivedConfError)) return cause;
  const next =
    'Nothing was changed. Fix keepalived.conf, or edit it by hand as operations/keepalived.md describes, and try again.';
  return new CommandError(cause.message, next, { cause });
}
