import { createHash } from 'node:crypto';
import { mkdir, readdir } from 'node:fs/promises';
import { isIPv4 } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { types } from 'node:util';
import { InvalidOptionError } from '../errors.ts';
import { RaftNode } from '../node/raft-node.ts';
import { type RaftNodeOptions, resolveOptions } from '../options.ts';
import { FileSnapshotStore } from '../storage/file-snapshot-store.ts';
import { SegmentLogStore } from '../storage/segment-log-store.ts';
import { isMemberAddress, parseAddress } from '../transport/address.ts';
import type { TlsFiles } from '../transport/options.ts';
import { TcpTransport } from '../transport/tcp-transport.ts';
import { jsonStateMachine, type StateSnapshots } from './json-state-machine.ts';
import { Replica } from './replica.ts';

/** What `openNode` needs: `directory`, `id`, `members` and `apply`. Everything else has a default. */
export interface OpenNodeOptions<Command, Result, Item = never> extends RaftNodeOptions {
  /** This member's own directory. It is created if it does not exist. */
  readonly directory: string;
  /**
   * Changes the state by one command. Every member calls it with the same commands in the same order, and again after a restart.
   * So it must be synchronous, and depend only on the command and the state. If it throws, the member stops.
   */
  readonly apply: (command: Command) => Result;
  /** With these, a snapshot replaces the log every 10,000 commands (`snapshotEntriesMax`). Without them, the log keeps growing. */
  readonly snapshots?: StateSnapshots<Item>;
  /** Mutual TLS between the members. A member that does not listen on loopback needs this or `insecure`. */
  readonly tls?: TlsFiles;
  /** Allows plain TCP on any address. Whoever reaches the port can then act as a member. */
  readonly insecure?: boolean;
  /** The `host:port` to listen on. The default is this member's address in `members`; a member that joins later is not in there. */
  readonly listen?: string;
  /** Members and directories of a cluster with another name are refused. The default is `raft-ts`. */
  readonly clusterId?: string;
  /** The size of one file of the log. The default is 8 MiB. */
  readonly segmentBytes?: number;
  /** Gets the errors that no call can throw, such as a refused peer or a failed disk. The default is `process.emitWarning`. */
  readonly onWarning?: (error: Error) => void;
}

/**
 * Starts one member of a cluster, with its log in `directory` and TCP to the others. It does not wait for them.
 *
 * @throws {InvalidOptionError} If an option cannot work.
 * @throws {StorageCorruptionError} If the directory is damaged.
 * @throws {BootstrapMismatchError} If the directory was created with other `members`.
 */
export async function openNode<Command, Result, Item = never>(
  options: OpenNodeOptions<Command, Result, Item>,
): Promise<Replica<Command, Result>> {
  const { directory, id, members, snapshots } = options;
  const { clusterId = 'raft-ts', segmentBytes = 8 * 2 ** 20 } = options;
  const { onWarning = (error: Error) => process.emitWarning(error) } = options;
  assertUsable(options);
  const { readTimeoutMs } = resolveOptions(options);
  const ownAddress = Object.hasOwn(members, id) ? members[id] : undefined;
  const listen = options.listen ?? ownAddress;
  if (listen === undefined) {
    throw new InvalidOptionError('id', 'one of members, unless listen is given', id);
  }
  await claimDirectory(directory, id);

  const store = new SegmentLogStore({ directory: join(directory, 'log'), clusterId, segmentBytes });
  const transport = new TcpTransport(
    {
      clusterId,
      id,
      listen,
      advertise: ownAddress ?? listen,
      tls: options.tls ?? null,
      insecure: options.insecure ?? (options.tls === undefined && isLoopback(listen)),
      peersFile: join(directory, 'peers.json'),
    },
    { incarnation: () => store.incarnation, onPeerRefused: onWarning, onError: onWarning },
  );
  const snapshotStore =
    snapshots && new FileSnapshotStore({ directory: join(directory, 'snapshots'), clusterId });
  const stateMachine = jsonStateMachine(options.apply, snapshots);
  try {
    const raft = await RaftNode.open(
      { snapshotEntriesMax: snapshots ? 10_000 : null, ...options },
      { store, transport, stateMachine, ...(snapshotStore && { snapshots: snapshotStore }) },
    );
    raft.on('snapshotFailed', onWarning);
    raft.on('storageFailed', onWarning);
    raft.on('failed', onWarning);
    return new Replica(raft, readTimeoutMs);
  } catch (error) {
    // The stores lock their directories, and the caller has no handle with which to close them.
    await Promise.allSettled([store.close(), snapshotStore?.close()]);
    throw error;
  }
}

/** The mistakes that a caller without types can make. */
function assertUsable({
  id,
  members,
  apply,
}: Pick<OpenNodeOptions<never, unknown>, 'id' | 'members' | 'apply'>): void {
  if (typeof id !== 'string') throw new InvalidOptionError('id', 'a string', id);
  if (typeof apply !== 'function' || types.isAsyncFunction(apply)) {
    throw new InvalidOptionError('apply', 'a function that is not async', apply);
  }
  for (const [member, address] of Object.entries(members)) {
    if (isMemberAddress(address)) continue;
    throw new InvalidOptionError(`members.${member}`, 'host:port', address);
  }
}

/** With another member's directory, this one would take over its vote. So an empty folder in it is named after the owner's id, as a digest. */
async function claimDirectory(directory: string, id: string): Promise<void> {
  const owners = join(directory, 'member');
  const name = createHash('sha256').update(id).digest('hex');
  await mkdir(owners, { recursive: true });
  if ((await readdir(owners)).some((owner) => owner !== name)) {
    throw new InvalidOptionError('directory', `one that no member but ${id} has used`, directory);
  }
  await mkdir(join(owners, name), { recursive: true });
}

function isLoopback(address: string): boolean {
  const host = parseAddress(address)?.host ?? '';
  return host === 'localhost' || host === '::1' || (isIPv4(host) && host.startsWith('127.'));
}
