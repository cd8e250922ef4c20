import { Packr } from 'msgpackr';
import { CommandFormatError } from '../../base/errors.ts';
import { type ClusterCommand, clusterCommandOf, clusterFieldsOf } from './cluster-command.ts';
import { CommandKind } from './command-kind.ts';
import { deflate, inflate } from './deflated-command.ts';
import { FieldReader, unpackArray } from './field-reader.ts';
import { type MoveCommand, moveCommandOf, moveFieldsOf } from './move-command.ts';

export type * from './cluster-command.ts';
export { CommandKind } from './command-kind.ts';
export type * from './move-command.ts';

/** Format version of every command in the log; a member refuses newer ones with a clear error. */
const commandVersion = 1;
const newestKind = Math.max(...Object.values(CommandKind));

/** Flow operations of the active node, in the order of their capture. `operations` is a packed blob of `@raftwall/flow-table`. */
export interface BatchCommand {
  readonly kind: typeof CommandKind.batch;
  readonly group: string;
  readonly epoch: number;
  readonly node: string;
  /** Counts from 1 in each epoch. */
  readonly sequence: number;
  readonly operations: Uint8Array;
  /** The generation of each created flow, as a little-endian double. Releases before 0.3.0 did not store it. */
  readonly generations?: Uint8Array;
  /**
   * The deletes that a program such as `conntrack` made, as operations. Present only with `generations`.
   * Releases before 0.4.0 did not store it.
   */
  readonly revoked?: Uint8Array;
  /** The connections that have closed before their commit, as creates. They get no rows. Their generations follow those of `operations`. It needs `revoked`. */
  readonly closed?: Uint8Array;
}

/** A VRRP MASTER asks to become the active node. This is a compare-and-set on the epoch. */
export interface ActivateCommand {
  readonly kind: typeof CommandKind.activate;
  readonly group: string;
  readonly node: string;
  /** Random, the same in every retry of one attempt. */
  readonly attempt: string;
  readonly expectedEpoch: number;
  /** Only members that have announced their kernel after this log index count as proof that the table is current. With 0, all count. */
  readonly rollCallIndex: number;
  /** Boot id and namespace cookie of the kernel that becomes authoritative. */
  readonly kernelIncarnation: string;
}

/** Ends an epoch, because its node has left MASTER, or the leader has lost contact with it. */
export interface ReleaseCommand {
  readonly kind: typeof CommandKind.release;
  readonly group: string;
  readonly node: string;
  readonly epoch: number;
  readonly reason: 'left' | 'lost';
}

/** A member announces its own addresses, the identity of its running kernel, and whether it is ready. */
export interface MemberCommand {
  readonly kind: typeof CommandKind.member;
  readonly node: string;
  readonly addresses: readonly string[];
  readonly kernelIncarnation: string;
  /** By its own judgement, the member is ready to take over the VIPs. */
  readonly ready: boolean;
  /** The highest feature level that the member supports (`ownFeatureLevel`); 0 for releases that announce none. */
  readonly featureLevel: number;
  /** Those of `addresses` that it has had only as MASTER. */
  readonly floating?: readonly string[];
  /** The interface of each address. */
  readonly interfaces?: readonly string[];
}

/** A member announces that this kernel is in sync with the table. */
export interface SyncedCommand {
  readonly kind: typeof CommandKind.synced;
  readonly node: string;
  readonly kernelIncarnation: string;
}

/** Whether the log has the flows of the active node's kernel. The numbers are durable. */
export const CaptureState = { unknown: 0, complete: 1, gap: 2 } as const;

/** Heartbeat of an active node. Releases below feature level 2 neither write nor read the optional fields. */
export interface AliveCommand {
  readonly kind: typeof CommandKind.alive;
  readonly group: string;
  readonly epoch: number;
  readonly node: string;
  /** A `CaptureState`. */
  readonly capture?: number;
  /** The newest `FlowCounts` of this epoch as JSON; empty before the first. */
  readonly coverage?: string;
  /** `capture` describes the kernel at a time when the node had applied this index. */
  readonly asOfIndex?: number;
}

/** Sets the limit of replicated flows. The active node enforces it before it proposes, so a committed flow is never refused. */
export interface LimitCommand {
  readonly kind: typeof CommandKind.limit;
  readonly flowsMax: number;
}

/**
 * Has a member's table digest as of the previous digest entry, for the others to compare.
 * The next such entry has the digest as of this one.
 */
export interface DigestCommand {
  readonly kind: typeof CommandKind.digest;
  readonly node: string;
  /** Log index of the earlier entry, 0 for none. */
  readonly comparedIndex: number;
  /** Digest of the whole records without times at that entry: 16 hexadecimal digits. */
  readonly records: string;
}

/** A liveness probe: every member must announce its kernel again. */
export interface RollCallCommand {
  readonly kind: typeof CommandKind.rollCall;
  /** The node that sends the probe. */
  readonly node: string;
}

export type Command =
  | BatchCommand
  | ActivateCommand
  | ReleaseCommand
  | MemberCommand
  | SyncedCommand
  | AliveCommand
  | MoveCommand
  | LimitCommand
  | DigestCommand
  | RollCallCommand
  | ClusterCommand;

// Arrays in a fixed order, no record structures: bytes must be readable by every process and after every restart.
const packr = new Packr({ useRecords: false });

/** Bytes of a command: a msgpack array `[version, kind, ...fields]`. */
export function encodeCommand(command: Command): Uint8Array {
  return packr.pack([commandVersion, command.kind, ...fieldsOf(command)]);
}

/** The same, compressed if it is long. Every member must read the kind `deflated`. */
export function encodeDeflated(command: Command): Uint8Array {
  const plain = encodeCommand(command);
  const deflated = deflate(plain);
  return deflated ? packr.pack([commandVersion, CommandKind.deflated, deflated]) : plain;
}

function fieldsOf(command: Command): readonly unknown[] {
  switch (command.kind) {
    case CommandKind.batch:
      return [
        command.group,
        command.epoch,
        command.node,
        command.sequence,
        command.operations,
        ...(command.generations ? [command.generations] : []),
        ...(command.revoked ? [command.revoked] : []),
        ...(command.closed ? [command.closed] : []),
      ];
    case CommandKind.activate:
      return [
        command.group,
        command.node,
        command.attempt,
        command.expectedEpoch,
        command.kernelIncarnation,
        command.rollCallIndex,
      ];
    case CommandKind.release:
      return [command.group, command.node, command.epoch, command.reason];
    case CommandKind.member:
      return [
        command.node,
        command.addresses,
        command.kernelIncarnation,
        command.ready ? 1 : 0,
        command.featureLevel,
        command.floating ?? [],
        command.interfaces ?? [],
      ];
    case CommandKind.synced:
      return [command.node, command.kernelIncarnation];
    case CommandKind.alive:
      return [
        command.group,
        command.epoch,
        command.node,
        command.capture ?? CaptureState.unknown,
        command.coverage ?? '',
        command.asOfIndex ?? 0,
      ];
    case CommandKind.handover:
    case CommandKind.prepare:
    case CommandKind.prepared:
      return moveFieldsOf(command);
    case CommandKind.limit:
      return [command.flowsMax];
    case CommandKind.digest:
      return [command.node, command.comparedIndex, command.records];
    case CommandKind.rollCall:
      return [command.node];
    default:
      return clusterFieldsOf(command);
  }
}

/**
 * The command in `data`; its `operations` may be a view on `data`.
 *
 * @throws {CommandFormatError} If `data` is no command, or one of a newer format version.
 */
export function decodeCommand(data: Uint8Array): Command {
  const read = readerOf(data);
  const kind = read.integer('kind');
  if (kind !== CommandKind.deflated) return commandOf(kind, read);
  const inner = readerOf(inflate(read.bytes('command')));
  return commandOf(inner.integer('kind'), inner);
}

function readerOf(data: Uint8Array): FieldReader {
  const fields = unpackArray(data);
  const version = fields[0];
  if (version !== commandVersion) {
    throw new CommandFormatError(
      `format version ${String(version)}, this program reads ${commandVersion}`,
    );
  }
  return new FieldReader(fields);
}

function commandOf(kind: number, read: FieldReader): Command {
  switch (kind) {
    case CommandKind.batch:
      return batchOf(read);
    case CommandKind.activate:
      return {
        kind,
        group: read.text('group'),
        node: read.text('node'),
        attempt: read.text('attempt'),
        expectedEpoch: read.integer('expectedEpoch'),
        kernelIncarnation: read.text('kernelIncarnation'),
        rollCallIndex: read.integer('rollCallIndex', 0),
      };
    case CommandKind.release:
      return {
        kind,
        group: read.text('group'),
        node: read.text('node'),
        epoch: read.integer('epoch'),
        reason: read.text('reason') === 'left' ? 'left' : 'lost',
      };
    case CommandKind.member:
      return {
        kind,
        node: read.text('node'),
        addresses: read.texts('addresses'),
        kernelIncarnation: read.text('kernelIncarnation'),
        ready: read.integer('ready', 0) === 1,
        featureLevel: read.integer('featureLevel', 0),
        floating: read.texts('floating', []),
        interfaces: read.texts('interfaces', []),
      };
    case CommandKind.synced:
      return { kind, node: read.text('node'), kernelIncarnation: read.text('kernelIncarnation') };
    case CommandKind.alive:
      return {
        kind,
        group: read.text('group'),
        epoch: read.integer('epoch'),
        node: read.text('node'),
        capture: read.integer('capture', CaptureState.unknown),
        coverage: read.text('coverage', ''),
        asOfIndex: read.integer('asOfIndex', 0),
      };
    case CommandKind.limit:
      return { kind, flowsMax: read.integer('flowsMax') };
    case CommandKind.digest:
      return {
        kind,
        node: read.text('node'),
        comparedIndex: read.integer('comparedIndex'),
        records: read.text('records'),
      };
    case CommandKind.rollCall:
      return { kind, node: read.text('node') };
    default: {
      const command = clusterCommandOf(kind, read) ?? moveCommandOf(kind, read);
      if (command !== null) return command;
      throw new CommandFormatError(
        `unknown kind ${kind}, this program reads up to ${newestKind}: upgrade this member`,
        { kind },
      );
    }
  }
}

function batchOf(read: FieldReader): BatchCommand {
  return {
    kind: CommandKind.batch,
    group: read.text('group'),
    epoch: read.integer('epoch'),
    node: read.text('node'),
    sequence: read.integer('sequence'),
    operations: read.bytes('operations'),
    ...(read.hasMore ? { generations: read.bytes('generations') } : {}),
    ...(read.hasMore ? { revoked: read.bytes('revoked') } : {}),
    ...(read.hasMore ? { closed: read.bytes('closed') } : {}),
  };
}
