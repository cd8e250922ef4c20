import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  type DaemonConfig,
  hasRaftLog,
  idsOfThisMachine,
  readConfigFile,
} from '@raftwall/daemon/config';
import {
  abortMarkerName,
  deriveKey,
  listedAddress,
  readSecretKey,
  secretKeyFile,
} from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import type { FileWriter } from '../setup/file-changes.ts';
import { asMember, filesIn, inspectMachine, type Machine } from '../setup/machine.ts';
import { readConfig } from '../setup/member-config.ts';
import type { CommonOptions } from '../setup/procedure.ts';
import { Services } from '../setup/services.ts';
import { readSecret } from './secret-file.ts';

export interface UpOptions extends CommonOptions {
  readonly trial?: boolean;
  /** For the run that finishes the setup in the background. */
  readonly whenJoined?: boolean;
}

/** This machine, and what the operator's files ask of it. */
export interface Site {
  readonly machine: Machine;
  /** With the cluster settings, and with the VIPs of keepalived.conf. */
  readonly config: DaemonConfig;
  /** Without them. */
  readonly fileConfig: DaemonConfig;
  readonly key: Buffer;
  /** raftwalld has another key, or none. */
  readonly isKeyNew: boolean;
  readonly services: Services | null;
}

/** A step that `up` shows before it takes it. */
export interface Action {
  readonly text: string;
  readonly run: () => Promise<unknown>;
}

const manual = 'See operations/as-code.md in the manual.';

/** @throws {CommandError} If the files have an error, or are not for this machine. */
export async function inspectSite(options: UpOptions): Promise<Site> {
  const inspected = await inspectMachine(options);
  const { configFile } = inspected;
  if (!existsSync(configFile))
    throw new CommandError(`${configFile} does not exist`, `Write that file first. ${manual}`);
  const { config } = await readConfig(inspected);
  const { cluster, node, peers, api } = config;
  if (!peers.secretFile)
    throw new CommandError(`${configFile} has no peers.secretFile`, `Add that key. ${manual}`);
  if (existsSync(join(node.dataDir, abortMarkerName)))
    throw new CommandError(
      'this machine still has the files of an aborted trial',
      'Run raftwall trial abort again, which moves them aside.',
    );
  const owned = hasRaftLog(node.dataDir) ? await asMember(inspected, config) : inspected;
  const machine = { ...owned, ...filesIn(node.dataDir), socket: api.socket };
  const services = options.start ? await Services.find(machine.root) : null;
  requirePlaces(machine, config, services);
  const key = await deriveKey(await readSecret(peers.secretFile), cluster.name);
  const isKeyNew = !(await readSecretKey(node.dataDir))?.equals(key);
  const fileConfig = (await readConfigFile(configFile)).config;
  return { machine, config, fileConfig, key, isKeyNew, services };
}

function requirePlaces(
  { root, configFile }: Machine,
  { node, api, vrrp }: DaemonConfig,
  services: Services | null,
): void {
  const usual = join(root, 'etc/raftwall/raftwall.yaml');
  if (services !== null && resolve(configFile) !== usual)
    throw new CommandError(
      `the service raftwalld reads ${usual}, and not ${configFile}`,
      'Move the file there, or add --no-start.',
    );
  const tracked = node.witness ? [] : (vrrp?.groups.map(({ trackFile }) => trackFile) ?? []);
  const outside = [node.dataDir, api.socket, ...tracked].find(
    (path) => !resolve(path).startsWith(join(root, '/')),
  );
  if (outside !== undefined)
    throw new CommandError(
      `${configFile} uses ${outside}, which is not below ${root}`,
      `Leave the paths out, and put the file at ${usual}. Or write paths below ${root}.`,
    );
}

/** Whether the machine has this node's address now. */
function hasOwnAddress({ cluster, node }: DaemonConfig): boolean {
  const { host } = listedAddress({ cluster }, node.id)!;
  return host.startsWith('127.') || idsOfThisMachine(cluster.members).includes(node.id);
}

/** For a node that is about to listen on its address. @returns A note, if the files may be for a machine that is not complete yet. */
export function checkOwnAddress({ config, services }: Site): readonly string[] {
  const { cluster, node } = config;
  const { host } = listedAddress(config, node.id)!;
  // Behind NAT, a node listens on another address than the listed one.
  if (hasOwnAddress(config) || node.listen.host !== host) return [];
  const problem = `${host}, the address of ${node.id}, is not on a running interface of this machine`;
  if (services === null) return [problem];
  const [other] = idsOfThisMachine(cluster.members);
  const next =
    other === undefined
      ? 'Add the address, or correct cluster.members.'
      : `It has the address of ${other}. To make it that member, stop raftwalld, and run raftwall reset --yes.`;
  throw new CommandError(problem, `Nothing was changed. ${next}`);
}

export function storeKey(writer: FileWriter, { machine, key }: Site): Promise<void> {
  const rights = { mode: 0o600, owner: machine.owner };
  return writer.write(secretKeyFile(machine.dataDir), `${key.toString('hex')}\n`, rights);
}
