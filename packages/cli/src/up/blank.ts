// `up` on a machine without data. It prepares raftwalld, which then joins or forms the cluster by itself.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type DaemonConfig, writtenValue } from '@raftwall/daemon/config';
import {
  askListedNodes,
  blankNodeOf,
  type ClusterSettings,
  type FormationStep,
  formationStepOf,
  localKeysFile,
  localKeysText,
  memberStateNames,
  sharedSections,
} from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { conntrackdPorts } from '../setup/conntrackd.ts';
import { writeDataDirectory } from '../setup/data-directory.ts';
import { FileWriter } from '../setup/file-changes.ts';
import { FAST_BAND, USUAL_BAND } from '../setup/placement.ts';
import { type Plan, readKeepalived } from '../setup/plan.ts';
import { editKeepalived } from '../setup/procedure.ts';
import { applyGrant } from '../setup/read-access.ts';
import { editsKeepalived, usesKeepalived } from '../setup/startup.ts';
import { allOrNothing } from '../setup/undo.ts';
import { newcomerTuning, planBeside, startRaftwalld } from './firewall.ts';
import { requireVrrpSection } from './missing-vrrp.ts';
import { checkOwnAddress, type Site, storeKey, type UpOptions } from './site.ts';

/** What `up` will do on a blank machine. */
export interface BlankPlan {
  readonly site: Site;
  readonly plan: Plan;
  readonly formation: FormationStep;
  readonly settings: ClusterSettings;
  /** An earlier run has written the same files. */
  readonly isPrepared: boolean;
  /** Empty if an earlier run has done everything, and raftwalld waits. */
  readonly actions: readonly string[];
}

/** Asks the listed members, and changes nothing. @throws {CommandError} If they refuse this node. */
export async function planBlank(found: Site, options: UpOptions): Promise<BlankPlan> {
  requireBlank(found);
  requireVrrpSection(found);
  const notes = checkOwnAddress(found);
  const asked = withTrial(found, options.trial === true);
  const formation = await checkedFormation(asked);
  const cluster = formation.kind === 'join' ? formation.member.settings : null;
  const site =
    cluster === null ? asked : withTrial(found, cluster.sections.kernel?.['apply'] === false);
  const { config, machine, services } = site;
  const settings = cluster ?? (await settingsOfNewCluster(site));
  const plan = await planBeside(site, settings, newcomerTuning(settings.bands));
  const local = localKeysFile(machine.dataDir);
  const isPrepared =
    !site.isKeyNew &&
    String(writtenValue(local, 'node.id')) === config.node.id &&
    found.config.kernel.apply === config.kernel.apply;
  const isStarted = services === null || (await services.isActive('raftwalld'));
  const actions = [
    ...(isPrepared ? [] : [`Create the keys in ${dirname(machine.pki.ca)}`]),
    ...(isStarted ? [] : ['Start raftwalld']),
    ...(isPrepared && isStarted ? [] : [formationText(formation, config)]),
  ];
  return {
    site,
    formation,
    settings,
    isPrepared,
    actions,
    plan: { ...plan, notes: [...notes, ...plan.notes] },
  };
}

/** @throws {CommandError} If waiting would not help. */
export async function checkedFormation({ config, key }: Site): Promise<FormationStep> {
  const formation = formationStepOf(blankNodeOf(config, ''), await askListedNodes(config, key));
  if (formation.kind === 'conflict')
    throw new CommandError(`${config.node.id} cannot join the cluster`, formation.reason);
  if (formation.kind !== 'wrong-secret') return formation;
  throw new CommandError(
    `the secret was refused. ${formation.reason}`,
    'Give every member the same secret and cluster.name, and run raftwall up there.',
  );
}

/** Writes the files, and starts raftwalld. keepalived follows when the node is a member, so a node that waits takes no VIP. */
export function prepareBlank(blank: BlankPlan, report: (line: string) => void): Promise<void> {
  const { site, plan } = blank;
  const { machine, services } = site;
  return allOrNothing(async (undo, signal) => {
    const writer = new FileWriter(undo);
    // A daemon that waits with the old files could join while they are replaced.
    if (!blank.isPrepared) await services?.setActive('raftwalld', false, undo);
    if (!blank.isPrepared) await writeFiles(writer, blank);
    for (const grant of plan.grants) await applyGrant(grant, undo);
    if (services === null) return await editKeepalived(writer, { plan, machine });
    signal.throwIfAborted();
    // Debian enables keepalived at its installation. After a reboot it could take the VIPs from a cluster that this node waits for.
    if (editsKeepalived(plan.config) && !machine.isKeepalivedRunning && blank.actions.length > 0)
      await services.setEnabled('keepalived', false, undo);
    await startRaftwalld(services, { undo, report });
  });
}

/** local.yaml is written last: raftwalld does not start without it. */
async function writeFiles(writer: FileWriter, { site, plan, settings }: BlankPlan): Promise<void> {
  const { config, machine, services } = site;
  requireBlank(site);
  // With the services, the priorities are chosen after the join.
  const bands = services === null ? plan.bands : settings.bands;
  await writeDataDirectory(writer, machine, { config, settings: { ...settings, bands } }, null);
  await storeKey(writer, site);
  // raftwalld may join long after this command. conntrackd protects the flows until then, and must not do harm afterwards.
  const retiresConntrackd = !config.node.witness && config.cluster.members.length > 1;
  const blockedPorts = retiresConntrackd ? await conntrackdPorts(machine.conntrackdFile) : [];
  const keys = {
    id: config.node.id,
    hasJoined: false,
    isTrial: !config.kernel.apply,
    blockedPorts,
  };
  const rights = { mode: 0o600, owner: machine.owner };
  await writer.write(localKeysFile(machine.dataDir), localKeysText(keys), rights);
}

function requireBlank({ config, machine }: Site): void {
  const left = memberStateNames.map((name) => join(machine.dataDir, name)).find(existsSync);
  if (left !== undefined)
    throw new CommandError(
      `${left} has data of an earlier node`,
      'Stop raftwalld, run raftwall reset --yes, and try again.',
    );
  const { ca, cert, key, caKey } = config.peers.tls!;
  const own = Object.values(machine.pki);
  if ([ca, cert, key, caKey].every((it) => own.includes(it ?? ''))) return;
  throw new CommandError(
    `${machine.configFile} names other certificates than those that raftwall up creates`,
    'Leave out peers.tls.',
  );
}

/** `kernel.apply` in the file goes first. */
function withTrial(site: Site, isTrial: boolean): Site {
  const { config, machine } = site;
  if (config.node.witness) return site;
  if (writtenValue(machine.configFile, 'kernel.apply') !== undefined) {
    if (!isTrial || !config.kernel.apply) return site;
    throw new CommandError(
      `a trial cannot have kernel.apply: true`,
      `Remove that key from ${machine.configFile}.`,
    );
  }
  if (isTrial && (config.vrrp === null || readKeepalived(machine, config.node.id) === null))
    throw new CommandError(
      `a trial watches the VIPs of keepalived, but ${machine.keepalivedFile} is missing or has none`,
      'Name it with --keepalived. On new firewalls, leave out --trial.',
    );
  return { ...site, config: { ...config, kernel: { ...config.kernel, apply: !isTrial } } };
}

async function settingsOfNewCluster({ config, machine }: Site): Promise<ClusterSettings> {
  const isGenerated = usesKeepalived(config) && readKeepalived(machine, config.node.id) === null;
  return {
    sections: sharedSections(config),
    bands: isGenerated
      ? config.vrrp!.groups.map(() => (config.vrrp?.fastFailover ? FAST_BAND : USUAL_BAND))
      : [],
    isKeepalivedGenerated: isGenerated,
    conntrackdPorts: await conntrackdPorts(machine.conntrackdFile),
  };
}

function formationText(formation: FormationStep, { cluster, node }: DaemonConfig): string {
  if (formation.kind === 'form') return `Form the cluster ${cluster.name}`;
  if (formation.kind !== 'join')
    return `Wait for ${formation.waitingFor.join(', ')}, and then form or join the cluster ${cluster.name}`;
  const { id, knowsId } = formation.member;
  return knowsId
    ? `Replace the member ${node.id} of the cluster ${cluster.name}, through ${id}`
    : `Join the cluster ${cluster.name}, through ${id}`;
}
