// raftwall.yaml may be the same on all firewalls. The keys that differ between them then come from the machine.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join, resolve } from 'node:path';
import { valueAt, withValue } from './document-keys.ts';
import { fileFault } from './fault.ts';
import { isMapping, textOf } from './field.ts';
import { canonicalIp, isLoopback, splitZone } from './ip.ts';
import { parseEndpoint } from './net-fields.ts';
import { localKeysName, logName, peersName } from './state-names.ts';
import { decodeText } from './text-file.ts';
import { readYaml } from './yaml-document.ts';

type Defaults = Readonly<Record<string, unknown>>;

const usualFile = '/etc/raftwall/raftwall.yaml';
const localBytesMax = 1 << 16;

/** The only keys that count in local.yaml. raftwalld's user can write that file, and root reads it. */
const localKeys = ['node.id', 'node.join', 'node.blockConntrackdPorts', 'kernel.apply'];

/**
 * A node has a Raft log from its join or formation on. The directory is empty until the log is first opened, which is before the
 * node writes its peers file. So an empty one beside that file has lost the log.
 */
export function hasRaftLog(dataDir: string): boolean {
  if (!existsSync(join(dataDir, logName))) return false;
  return wasLogOpened(dataDir) || !existsSync(join(dataDir, peersName));
}

/** The vote file is the first file of a Raft log. */
export function wasLogOpened(dataDir: string): boolean {
  return existsSync(join(dataDir, logName, 'vote'));
}

/**
 * Adds the keys that a document leaves to the machine.
 * @param file Where the document is from. With `DIR/etc/raftwall/raftwall.yaml`, the default paths are below DIR.
 * @throws {ConfigError} If local.yaml is damaged.
 */
export function withMachineDefaults(document: unknown, file: string | null): unknown {
  const secretFile = textOf(valueAt(document, 'peers.secretFile'));
  if (secretFile === '') return withDefaults(document, { 'node.id': idByAddress(document) });
  const path = file === null ? usualFile : resolve(file);
  const root = (path.endsWith(usualFile) && path.slice(0, -usualFile.length)) || '/';
  const dataDir = textOf(valueAt(document, 'node.dataDir')) || join(root, 'var/lib/raftwall');
  const local = readLocalKeys(join(dataDir, localKeysName));
  // A member keeps its id when its address changes, or is missing because a cable is out.
  const ids = [local['node.id'], idByAddress(document)];
  const id = (hasRaftLog(dataDir) ? ids : ids.toReversed()).find((it) => it !== undefined);
  const used = withoutUnusedVrrp(document);
  const complete = withDefaults(used, {
    ...pathDefaults(used, root, dataDir),
    ...local,
    'node.id': id,
  });
  const below = join(root, secretFile);
  const isBelow = secretFile.startsWith('/') && existsSync(below);
  return isBelow ? withValue(complete, 'peers.secretFile', below) : complete;
}

/** A key as a YAML file has it, without any default. @throws {ConfigError} If it is not YAML. */
export function writtenValue(file: string, key: string): unknown {
  return existsSync(file)
    ? valueAt(readYaml(decodeText(readFileSync(file))).value, key)
    : undefined;
}

/** The ids in `cluster.members` whose address this machine has. */
export function idsOfThisMachine(
  members: readonly {
    readonly id?: unknown;
    readonly address?: { readonly host: string } | null;
  }[],
): readonly unknown[] {
  const own = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
  const addresses = own.map(({ address }) => canonicalIp(address));
  return members
    .filter(({ address }) => address && addresses.includes(splitZone(address.host).address))
    .map(({ id }) => id);
}

/** Undefined unless exactly one member fits. */
function idByAddress(document: unknown): unknown {
  const members = valueAt(document, 'cluster.members');
  if (!Array.isArray(members) || valueAt(document, 'node.id') !== undefined) return undefined;
  const ids = idsOfThisMachine(
    members.map((it) => ({
      id: valueAt(it, 'id'),
      address: parseEndpoint(textOf(valueAt(it, 'address')), 0),
    })),
  );
  return ids.length === 1 ? ids[0] : undefined;
}

function pathDefaults(document: unknown, root: string, dataDir: string): Defaults {
  const has = (key: string): boolean => valueAt(document, key) != null;
  const pki = (name: string): string => join(dataDir, 'pki', name);
  const own = { cert: pki('node.pem'), key: pki('node.key') };
  const listen = parseEndpoint(textOf(valueAt(document, 'api.listen')), 0);
  const isLocalApi = listen !== null && isLoopback(listen.host);
  const keepalived = join(root, 'var/lib/raftwall/keepalived');
  return {
    'node.dataDir': dataDir,
    'peers.tls': { ca: pki('ca.pem'), ...own, caKey: pki('ca.key') },
    'api.socket': join(root, 'run/raftwall/raftwall.sock'),
    ...(!isLocalApi && { 'api.tokensFile': join(dataDir, 'api-tokens'), 'api.tls': own }),
    ...(has('vrrp.instance') && { 'vrrp.trackFile': join(keepalived, 'ready') }),
    ...((has('vrrp.instance') || has('vrrp.groups')) && { 'vrrp.fifo': join(keepalived, 'fifo') }),
  };
}

/** A witness may have a copy of the firewalls' file. It needs `vrrp` only for the names of several traffic groups. */
function withoutUnusedVrrp(document: unknown): unknown {
  const isWitness = /^(true|yes|on)$/i.test(textOf(valueAt(document, 'node.witness')));
  const isUnused = isWitness && valueAt(document, 'vrrp.groups') === undefined;
  return isUnused ? withValue(document, 'vrrp', null) : document;
}

function withDefaults(document: unknown, defaults: Defaults): unknown {
  return Object.entries(defaults)
    .filter(([key, value]) => value !== undefined && valueAt(document, key) === undefined)
    .reduce((result, [key, value]) => withValue(result, key, value), document);
}

function readLocalKeys(file: string): Defaults {
  try {
    const found = statSync(file);
    if (!found.isFile() || found.size > localBytesMax) throw new Error('it is not a small file');
    const { value } = readYaml(decodeText(readFileSync(file)));
    if (!isMapping(value)) throw new Error('it has no keys');
    return Object.fromEntries(localKeys.map((key) => [key, valueAt(value, key)]));
  } catch (error) {
    // A user who may not enter the data directory can still check the file.
    if (/^(ENOENT|ENOTDIR|EACCES)$/.test((error as NodeJS.ErrnoException).code ?? '')) return {};
    throw fileFault(
      `needs ${file}, which is damaged. Delete that file, and run raftwall up, with --trial during a trial`,
    );
  }
}
