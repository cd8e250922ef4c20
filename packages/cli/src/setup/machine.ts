import { existsSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join, resolve } from 'node:path';
import { canonicalIp, type DaemonConfig } from '@raftwall/daemon/config';
import { thisHost } from '@raftwall/daemon/host-checks';
import { type FileRights, KeepalivedProcess, type PkiFiles } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { type Route, readRoutes } from './routes.ts';

/** The options of the setup commands that describe this machine. */
export interface MachineOptions {
  readonly root?: string;
  readonly config?: string;
  readonly keepalived?: string;
  readonly keepalivedId?: string;
  readonly conntrackd?: string;
}

/** Where the files of this machine are, and its state before the setup. */
export interface Machine {
  /** `/` without `--root`. */
  readonly root: string;
  readonly configFile: string;
  readonly dataDir: string;
  readonly socket: string;
  readonly pki: PkiFiles;
  readonly apiTokensFile: string;
  readonly keepalivedFile: string;
  readonly keepalivedId: string | undefined;
  readonly conntrackdFile: string;
  /** The user of raftwalld. */
  readonly user: string;
  /** Undefined if that is the user of this process. */
  readonly owner: FileRights['owner'];
  readonly addresses: readonly string[];
  readonly routes: readonly Route[];
  readonly isKeepalivedRunning: boolean;
}

/** @throws {CommandError} If a file that the options name is missing. */
export async function inspectMachine(options: MachineOptions): Promise<Machine> {
  const root = resolve(options.root ?? '/');
  const fileOf = (program: 'keepalived' | 'conntrackd'): string => {
    const given = options[program];
    if (given === undefined) return join(root, 'etc', program, `${program}.conf`);
    const below = given.startsWith('/') ? [join(root, given)] : [];
    const found = [...below, resolve(given)].find((path) => existsSync(path));
    if (found !== undefined) return found;
    throw new CommandError(`${given} does not exist`, `Check the path after --${program}.`);
  };
  return {
    ...{ root, keepalivedId: options.keepalivedId },
    ...filesIn(join(root, 'var/lib/raftwall')),
    configFile: options.config ?? join(root, 'etc/raftwall/raftwall.yaml'),
    socket: join(root, 'run/raftwall/raftwall.sock'),
    keepalivedFile: fileOf('keepalived'),
    conntrackdFile: fileOf('conntrackd'),
    ...(await daemonUser(root)),
    addresses: thisHost.addresses().flatMap((it) => canonicalIp(it) ?? []),
    routes: await readRoutes(),
    isKeepalivedRunning: new KeepalivedProcess().isRunning() === true,
  };
}

export function filesIn(dataDir: string): Pick<Machine, 'dataDir' | 'pki' | 'apiTokensFile'> {
  const pki = (name: string): string => join(dataDir, 'pki', name);
  return {
    dataDir,
    pki: { ca: pki('ca.pem'), cert: pki('node.pem'), key: pki('node.key'), caKey: pki('ca.key') },
    apiTokensFile: join(dataDir, 'api-tokens'),
  };
}

/** The path of a group's track file, or of the FIFO. */
export function vrrpPath({ dataDir }: Machine, name: string): string {
  return join(dataDir, 'keepalived', name);
}

/** Whether this machine has one of the VIPs now. */
export function hasVip(
  machine: Machine,
  vips: DaemonConfig['cluster']['virtualAddresses'],
): boolean {
  return vips.some((it) => machine.addresses.includes(it));
}

/** A member's raftwalld runs as the owner of its data directory. */
export async function asMember(machine: Machine, { node }: DaemonConfig): Promise<Machine> {
  const uid = statSync(node.dataDir, { throwIfNoEntry: false })?.uid;
  return { ...machine, ...(uid === undefined ? null : await accountOf(String(uid))) };
}

/** The packages create the user `raftwall`. Without it, and below `--root`, raftwalld runs as the user of this command. */
async function daemonUser(root: string): Promise<Pick<Machine, 'user' | 'owner'>> {
  const isSystem = root === '/' && thisHost.isRoot;
  const account = isSystem ? await accountOf('raftwall') : null;
  return account ?? { user: userInfo().username, owner: undefined };
}

async function accountOf(nameOrUid: string): Promise<Pick<Machine, 'user' | 'owner'> | null> {
  const entry = await thisHost.output('getent', ['passwd', nameOrUid]);
  if (entry === null) return null;
  const [user = '', , uid, gid] = entry.split(':');
  const isSelf = Number(uid) === process.getuid?.();
  return { user, owner: isSelf ? undefined : { uid: Number(uid), gid: Number(gid) } };
}

export function requireRoot(options: MachineOptions & { readonly dryRun?: boolean }): void {
  if (options.root === undefined && !options.dryRun && process.getuid?.() !== 0) {
    throw new CommandError('this command changes files in /etc', 'Run it as root, or use --root.');
  }
}
