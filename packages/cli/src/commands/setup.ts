import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { canonicalIp, type DaemonConfig, isWildcard } from '@raftwall/daemon/config';
import {
  abortMarkerName,
  type ClusterSettings,
  certificatesIn,
  type Endpoint,
  endpointOf,
  memberStateNames,
  parseEndpoint,
  pinOf,
  readSettings,
  settingsFile,
  stateNames,
} from '@raftwall/daemon/setup';
import type { Run } from '../context.ts';
import { statusAfterElection } from '../election-wait.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import type { OwnSettings } from '../setup/config-text.ts';
import { conntrackdPorts, conntrackdSections } from '../setup/conntrackd.ts';
import { Issuer } from '../setup/issuer.ts';
import { asMember, inspectMachine, type Machine, requireRoot } from '../setup/machine.ts';
import { readConfig } from '../setup/member-config.ts';
import { writeNewNode } from '../setup/new-node.ts';
import { FAST_BAND, USUAL_BAND } from '../setup/placement.ts';
import { explained, planFirewall, planNode, readKeepalived } from '../setup/plan.ts';
import type { Execute } from '../setup/procedure.ts';
import { type CommonOptions, carryOut, type Setup } from '../setup/procedure.ts';
import { placeAgain } from '../setup/realignment.ts';
import { Services } from '../setup/services.ts';
import { spareLinkNotes } from '../setup/spare-link.ts';
import { clientOf } from '../setup/startup.ts';
import { askForToken } from '../setup/token-input.ts';
import { planUpdate } from '../setup/update-plan.ts';
import { type VrrpSettings, vipsOf, vrrpSettings } from '../setup/vrrp-settings.ts';
import type { Terminal } from '../terminal.ts';
import { applyServices, writeKeepalived } from '../up/firewall.ts';
import { conversionOf } from './import.ts';

export interface NodeOptions extends CommonOptions {
  readonly id: string;
  readonly address: string;
  readonly backupAddress?: readonly string[];
  readonly api?: string;
  readonly witness?: boolean;
}

export interface InitOptions extends NodeOptions {
  readonly name: string;
  readonly vip?: readonly string[];
  readonly fastFailover?: boolean;
  readonly trial?: boolean;
}

const [memberPort, apiPort] = [7650, 7680];
const addOthers =
  'For each other firewall: run `raftwall token create` here, and `raftwall join` there.';
const fastByHand =
  'Nothing was changed. To speed up an existing keepalived.conf, see operations/fast-failover.md.';
const tokenIsOptional = 'This machine has joined already. Press Enter, or paste a join token: ';
const inTrial = 'It is in a trial. To go live, run `raftwall trial accept`.';
const readReport = 'Let the trial run under your usual traffic. Then run `raftwall trial report`.';
const retireOthers =
  'When a second firewall has joined, run `raftwall retire-conntrackd` on the first one.';

/** `init`: makes this firewall a cluster of one member. */
export function init(options: InitOptions): Run {
  return run(options, async (machine) => {
    const own = ownSettings(options);
    const present = await presentConfig(machine, own);
    if (present?.cluster.name === options.name) return await repeated(present, options, machine);
    if (present !== null) throw otherNode(present, machine);
    const addresses = await addressNotes(options, machine);
    const vrrp = vrrpOf(options, machine);
    if (options.trial && (vrrp.isGenerated || vrrp.sections.vrrp === undefined)) {
      const next = 'Name it with --keepalived. On new firewalls, leave out --trial.';
      throw new CommandError(
        `a trial watches the VIPs of keepalived, but ${machine.keepalivedFile} is missing or has none`,
        next,
      );
    }
    const isImported =
      options.conntrackd !== undefined ||
      (await conntrackdSections(machine.conntrackdFile)).includes('Sync');
    const virtualAddresses = (vrrp.sections.cluster['virtualAddresses'] ?? []) as string[];
    const imported = isImported
      ? await conversionOf(machine.conntrackdFile, { virtualAddresses, instance: null })
      : { capture: {}, kernel: {}, notes: [] };
    const sections = {
      ...vrrp.sections,
      cluster: { name: options.name, ...vrrp.sections.cluster },
      capture: { ...imported.capture, ...vrrp.sections.capture },
      kernel: { ...imported.kernel, ...(options.trial && { apply: false }) },
    };
    const settings = {
      sections,
      bands: vrrp.isGenerated ? [options.fastFailover ? FAST_BAND : USUAL_BAND] : [],
      isKeepalivedGenerated: vrrp.isGenerated,
      conntrackdPorts: await conntrackdPorts(machine.conntrackdFile),
    };
    const plan = await planNode(settings, own, machine);
    const checks = imported.notes
      .filter(({ verdict }) => verdict === 'check')
      .map((it) => `${machine.conntrackdFile}:${it.line}: ${it.statement} ${it.text}`);
    const notes = [
      ...addresses,
      ...vrrp.notes,
      ...plan.notes,
      ...checks,
      ...spareLinkNotes(plan.config),
    ];
    const next = [addOthers, ...(options.trial ? [readReport] : isImported ? [retireOthers] : [])];
    return { plan: { ...plan, notes }, machine, next, ...asNewNode(settings, null) };
  });
}

/** `join`: adds this machine to the cluster of the member that created the token. It asks for a token that is not given. */
export function joinCluster(given: string | undefined, options: NodeOptions): Run {
  return run(options, async (machine, terminal) => {
    const own = ownSettings(options);
    const present = await presentConfig(machine, own);
    const question = present === null ? 'Join token: ' : tokenIsOptional;
    const token = given ?? (await askForToken(question, terminal.err));
    if (present !== null && token === '') return await repeated(present, options, machine);
    const issuer = new Issuer(token, own.id, endpointIn('--address', options.address, memberPort));
    if (present !== null) {
      const cas = certificatesIn(readFileSync(machine.pki.ca, 'utf8'));
      if (!cas.some((ca) => pinOf(ca) === issuer.caPin)) throw otherNode(present, machine);
      return await repeated(present, options, machine);
    }
    const addresses = await addressNotes(options, machine);
    const { settings, voters } = await issuer.inspect();
    const blockedPorts = await portsToBlock(options, settings, machine);
    const plan = await planNode(settings, { ...own, voters, blockedPorts }, machine);
    const isUnused =
      plan.config.vrrp === null && !own.isWitness && existsSync(machine.keepalivedFile);
    const unused = `The cluster does not use keepalived, so ${machine.keepalivedFile} stays as it is.`;
    const notes = [
      ...addresses,
      ...(isUnused ? [unused] : []),
      ...plan.notes,
      ...spareLinkNotes(plan.config),
    ];
    const next = [
      ...(plan.stopsConntrackd ? ['Run `raftwall retire-conntrackd` on the first firewall.'] : []),
      ...(voters.length === 1
        ? ['A pair is complete. You can add more firewalls, or a witness with `join --witness`.']
        : []),
      ...(plan.config.kernel.apply ? [] : [readReport]),
    ];
    return { plan: { ...plan, notes }, machine, next, ...asNewNode(settings, issuer) };
  });
}

/** `retire-conntrackd`: `init` leaves it running, because nothing else protects the flows until a second firewall has joined. */
export function retireConntrackd(options: CommonOptions): Run {
  return run(options, async (machine) => {
    const { config } = await readConfig(machine);
    const { members } = await clientOf(config).status();
    if (members.filter(({ ready, witness }) => ready && !witness).length < 2) {
      const next = 'Join a second firewall first, and check raftwall status.';
      throw new CommandError(
        'fewer than two firewalls are ready, so conntrackd is still needed',
        next,
      );
    }
    return {
      plan: await planFirewall(config, null, machine, true),
      machine,
      next: [],
    };
  });
}

/** `keepalived-update`: gives a member's keepalived.conf what raftwall needs, with the weight of the cluster. */
export function updateKeepalived(options: CommonOptions): Run {
  return run(options, async (inspected) => {
    if (!existsSync(inspected.configFile)) {
      const next = 'Name it with --config. On a new firewall, run raftwall init or raftwall join.';
      throw new CommandError(`${inspected.configFile} does not exist`, next);
    }
    const { config } = await readConfig(inspected);
    const machine = await asMember(inspected, config);
    const reloads = options.start && (await Services.find(machine.root)) !== null;
    return { ...(await planUpdate(config, machine, reloads)), machine };
  });
}

function run(
  options: CommonOptions,
  prepare: (
    machine: Machine,
    terminal: Terminal,
  ) => Promise<Setup & { readonly execute?: Execute }>,
): Run {
  return async (context) => {
    requireRoot(options);
    const setup = await prepare(await inspectMachine(options), context.terminal);
    await carryOut({ execute: updateMember, ...setup }, options, context);
    return EXIT.done;
  };
}

const updateMember: Execute = async (services, execution) => {
  await writeKeepalived(execution);
  return await applyServices(services, execution);
};

function asNewNode(
  settings: ClusterSettings,
  issuer: Issuer | null,
): { isNewNode: true; execute: Execute } {
  const execute: Execute = async (services, execution) => {
    await writeNewNode(settings, issuer, execution);
    // Once this node is a voter, the cluster may need it for the quorum that removes it. So the undo withdraws it before the daemon stops.
    return await applyServices(services, execution, () => issuer?.withdrawOn(execution.undo));
  };
  return { isNewNode: true, execute };
}

function vrrpOf(
  { id, vip = [], keepalived, fastFailover }: InitOptions,
  machine: Machine,
): VrrpSettings & { readonly isGenerated: boolean } {
  const source = readKeepalived(machine, id);
  const file = machine.keepalivedFile;
  if (fastFailover && (source !== null || vip.length === 0)) {
    const cause = source === null ? 'no --vip is given' : `${file} exists`;
    throw new CommandError(`--fast-failover generates keepalived.conf, but ${cause}`, fastByHand);
  }
  if (source !== null) {
    const other = missingVip(vip, vipsOf(source.conf.instances));
    if (other === undefined)
      return { ...explained(() => vrrpSettings(source, machine)), isGenerated: false };
    const next = 'To use that file, leave out --vip. To generate a new one, move it away.';
    throw new CommandError(`${file} exists, and lacks the VIP ${other}`, next);
  }
  if (vip.length > 0) {
    const vrrp = fastFailover ? { fastFailover } : { advertIntervalMs: 300 };
    const sections = { cluster: { virtualAddresses: vip }, vrrp };
    return { sections, notes: [], isGenerated: true };
  }
  if (keepalived !== undefined) {
    throw new CommandError(
      `${file} has no VIP`,
      'Check the file, and --keepalived-id if it has @ lines.',
    );
  }
  const note = `${file} is missing or has no VIP, so the Raft leader will be the active node. To generate the file, add --vip.`;
  return { sections: { cluster: {} }, notes: [note], isGenerated: false };
}

function missingVip(given: readonly string[], present: readonly string[]): string | undefined {
  return given.find((it) => !present.includes(canonicalIp(it.split(/[%/]/)[0]!) ?? it));
}

/** Where this command does not stop conntrackd, raftwalld has to keep it from doing harm. */
async function portsToBlock(
  { start, witness }: NodeOptions,
  { conntrackdPorts: known = [], sections }: ClusterSettings,
  machine: Machine,
): Promise<readonly number[]> {
  if (witness || sections.kernel?.['apply'] === false) return [];
  const own = await conntrackdPorts(machine.conntrackdFile);
  const isStopped = own.length > 0 && start && (await Services.find(machine.root)) !== null;
  return isStopped ? [] : [...new Set([...own, ...known])];
}

function ownSettings({ id, address, backupAddress = [], api, witness }: NodeOptions): OwnSettings {
  const { host, port, text } = endpointIn('--address', address, memberPort);
  if (isWildcard(host)) throw new UsageError(`--address must be one address of this machine`);
  // Several nodes on one address then get different API ports too.
  const shifted = port + (port > 65_000 ? -1 : 1) * (apiPort - memberPort);
  const listen = api === undefined ? endpointOf(host, shifted) : endpointIn('--api', api, apiPort);
  const backupAddresses = backupAddress.map((it) => endpointIn('--backup-address', it, port).text);
  return {
    id,
    address: text,
    backupAddresses,
    apiListen: listen.text,
    isWitness: witness === true,
    voters: [],
  };
}

function endpointIn(flag: string, text: string, defaultPort: number): Endpoint {
  const endpoint = parseEndpoint(text, defaultPort);
  if (endpoint !== null) return endpoint;
  throw new UsageError(`${flag} must be an IP address with an optional port, not ${text}`);
}

/** If no service is started, the files may be for a machine that is not complete yet. */
async function addressNotes(
  { address, backupAddress = [], start }: NodeOptions,
  machine: Machine,
): Promise<readonly string[]> {
  const hostOf = (text: string): string =>
    endpointIn('--address', text, memberPort).host.replace(/%.*/, '');
  const isMissing = (it: string): boolean =>
    !it.startsWith('127.') && !machine.addresses.includes(it);
  const spares = backupAddress
    .map(hostOf)
    .filter(isMissing)
    .map(
      (it) =>
        `${it} is not on a running interface of this machine, so that spare link will be down.`,
    );
  const host = hostOf(address);
  if (!isMissing(host)) return spares;
  const problem = `${host} is not on a running interface of this machine`;
  if (start && (await Services.find(machine.root)) !== null)
    throw new CommandError(problem, "Give --address this machine's address on the member link.");
  return [`${problem}. raftwalld does not start without it.`, ...spares];
}

/** @returns Null on a machine that was never set up. @throws {CommandError} If it is another node, or has data of one. */
async function presentConfig(machine: Machine, own: OwnSettings): Promise<DaemonConfig | null> {
  if (!existsSync(machine.configFile)) {
    const state = memberStateNames.map((name) => join(machine.dataDir, name)).find(existsSync);
    if (state === undefined) return null;
    throw new CommandError(`${state} has data of an earlier node`, startOver(machine));
  }
  if (existsSync(join(machine.dataDir, abortMarkerName)))
    throw new CommandError(
      'this machine still has the files of an aborted trial',
      'Run raftwall trial abort again, which moves them aside.',
    );
  const { config } = await readConfig(machine);
  const { id, listen, witness } = config.node;
  const isSame = id === own.id && listen.text === own.address && witness === own.isWitness;
  if (isSame && existsSync(settingsFile(machine.dataDir))) return config;
  throw otherNode(config, machine);
}

/** @throws {CommandError} If the options ask for something that the first run did not set up. */
async function repeated(
  config: DaemonConfig,
  { vip = [], backupAddress = [], api, keepalived, fastFailover, trial }: Omit<InitOptions, 'name'>,
  machine: Machine,
): Promise<Setup> {
  const exists = `${machine.configFile} exists`;
  const { cluster, node, vrrp } = config;
  const other = missingVip(vip, cluster.virtualAddresses);
  if (other !== undefined) {
    throw new CommandError(`${exists}, and lacks the VIP ${other}`, startOver(machine));
  }
  if (keepalived !== undefined && vrrp === null && !node.join) {
    throw new CommandError(`${exists}, and does not use keepalived`, startOver(machine));
  }
  if (api !== undefined && endpointIn('--api', api, apiPort).text !== config.api.listen?.text) {
    const next = 'Nothing was changed. Set api.listen in that file, and restart raftwalld.';
    throw new CommandError(`${exists}, and has another api.listen than ${api}`, next);
  }
  if (trial && config.kernel.apply)
    throw new CommandError(
      `${exists}, and this firewall is live`,
      'To go back to conntrackd, run raftwall trial abort.',
    );
  if (fastFailover && !config.vrrp?.fastFailover)
    throw new CommandError(`${exists}, and lacks vrrp.fastFailover`, fastByHand);
  const backups = cluster.members.find(({ id }) => id === node.id)?.backupAddresses ?? [];
  for (const it of backupAddress) {
    if (
      backups.some(({ text }) => text === endpointIn('--backup-address', it, node.listen.port).text)
    )
      continue;
    const next = `Nothing was changed. Add it to backupAddresses of ${node.id} in that file, and reload raftwalld.`;
    throw new CommandError(`${exists}, and lacks the backup address ${it}`, next);
  }
  const { bands } = await readSettings(config);
  const plan = await planFirewall(config, { bands, place: placeAgain }, machine, node.join);
  const note = `This machine is already set up as ${node.id} of the cluster ${cluster.name}.`;
  const removed = `If the member was removed, it does not join again with these files. ${startOver(machine)}`;
  const status = await statusAfterElection(clientOf(config)).catch(() => null);
  const isMember = status?.quorum && status.members.some(({ id }) => id === node.id);
  const notes = [
    note,
    ...(node.join && !isMember ? [removed] : []),
    ...(config.kernel.apply ? [] : [inTrial]),
    ...plan.notes,
  ];
  return { plan: { ...plan, notes }, machine, next: [] };
}

function otherNode({ node, cluster }: DaemonConfig, machine: Machine): CommandError {
  const what = `${node.id} at ${node.listen.text} in a cluster named ${cluster.name}`;
  return new CommandError(`${machine.configFile} exists, and is for ${what}`, startOver(machine));
}

function startOver({ configFile, dataDir }: Machine): string {
  return `To start over, stop raftwalld, and remove ${configFile} and, in ${dataDir}, ${stateNames.join(', ')}.`;
}
