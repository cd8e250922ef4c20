import { CommandKind, retiredKinds } from './command-kind.ts';
import type { FieldReader } from './field-reader.ts';
import type { SetBatch } from './sets/set-table.ts';
import {
  readSettingsRevision,
  type SettingsRevision,
  settingsFieldsOf,
} from './settings-history.ts';
import { readSteeringMap, type SteeringMap, steeringFieldsOf } from './steering-map.ts';
import type { TokenRecord } from './token-table.ts';

/** The barrier of a `verify`: every member keeps the digest of its table at this entry. */
export interface VerifyCommand {
  readonly kind: typeof CommandKind.verify;
  /** Random. The calls that follow name the barrier by it. */
  readonly request: string;
}

/** A request or an answer that releases up to 0.6.0 have put into the log. It changes no state, so its fields are not read. */
interface RetiredCommand {
  readonly kind: typeof CommandKind.retired;
}

/** Every member understands this level, and from here on the log may hold what it brings (ADR 5). */
export interface FeatureCommand {
  readonly kind: typeof CommandKind.feature;
  readonly level: number;
}

/** How much of the log a member without a vote has, as its leader knows. */
export interface ProgressCommand {
  readonly kind: typeof CommandKind.progress;
  readonly node: string;
  readonly matchIndex: number;
  /** What was committed then. */
  readonly commitIndex: number;
}

/** A request to other members, see `Questions`. With the topic `takeoverTopic` it asks no member, and adds to the failover history. */
export interface QuestionCommand {
  readonly kind: typeof CommandKind.question;
  /** Random; the answers carry it. */
  readonly request: string;
  readonly topic: string;
  /** The members that are asked. */
  readonly nodes: readonly string[];
  readonly body: Uint8Array;
}

/** A member's answer to a `QuestionCommand`. */
export interface AnswerCommand {
  readonly kind: typeof CommandKind.answer;
  readonly request: string;
  readonly node: string;
  readonly body: Uint8Array;
}

/** A token was created, used or revoked. */
interface TokenCommand {
  readonly kind: typeof CommandKind.token;
  readonly record: TokenRecord;
}

interface SteeringCommand {
  readonly kind: typeof CommandKind.steering;
  readonly map: SteeringMap;
}

/** What members say to one another about their cluster. */
export type ClusterCommand =
  | VerifyCommand
  | RetiredCommand
  | FeatureCommand
  | ProgressCommand
  | QuestionCommand
  | AnswerCommand
  | TokenCommand
  | SteeringCommand
  | { readonly kind: typeof CommandKind.settings; readonly settings: SettingsRevision }
  | { readonly kind: typeof CommandKind.sets; readonly batch: SetBatch };

/** The fields of the command's array, behind version and kind. */
export function clusterFieldsOf(command: ClusterCommand): readonly unknown[] {
  switch (command.kind) {
    case CommandKind.verify:
      // Release 0.6.0 reads a second field, and would resync its kernel for a 1.
      return [command.request, 0];
    case CommandKind.retired:
      return [];
    case CommandKind.feature:
      return [command.level];
    case CommandKind.progress:
      return [command.node, command.matchIndex, command.commitIndex];
    case CommandKind.question:
      return [command.request, command.topic, command.nodes, command.body];
    case CommandKind.answer:
      return [command.request, command.node, command.body];
    case CommandKind.steering:
      return steeringFieldsOf(command.map);
    case CommandKind.settings:
      return settingsFieldsOf(command.settings);
    case CommandKind.sets: {
      const { node, run, sequence, atMs, wallMs, declared, set, rows, bootIndex } = command.batch;
      const fields = [node, run, sequence, atMs, wallMs, declared, set, rows];
      if (bootIndex === undefined) return fields;
      return command.batch.knowsSources ? [...fields, bootIndex, 1] : [...fields, bootIndex];
    }
    case CommandKind.token: {
      const { type, name, version, details } = command.record;
      return [type, name, version, details];
    }
  }
}

/**
 * The command of that kind; null if it is none of these.
 *
 * @throws {CommandFormatError} If a field is wrong.
 */
export function clusterCommandOf(kind: number, read: FieldReader): ClusterCommand | null {
  if (retiredKinds.includes(kind)) return { kind: CommandKind.retired };
  switch (kind) {
    case CommandKind.verify:
      return { kind, request: read.text('request') };
    case CommandKind.feature:
      return { kind, level: read.integer('level') };
    case CommandKind.progress:
      return {
        kind,
        node: read.text('node'),
        matchIndex: read.integer('matchIndex'),
        commitIndex: read.integer('commitIndex'),
      };
    case CommandKind.question:
      return {
        kind,
        request: read.text('request'),
        topic: read.text('topic'),
        nodes: read.texts('nodes'),
        body: read.bytes('body'),
      };
    case CommandKind.answer:
      return {
        kind,
        request: read.text('request'),
        node: read.text('node'),
        body: read.bytes('body'),
      };
    case CommandKind.token:
      return {
        kind,
        record: {
          type: read.text('type') === 'api' ? 'api' : 'join',
          name: read.text('name'),
          version: read.integer('version'),
          details: read.text('details'),
        },
      };
    case CommandKind.steering:
      return { kind, map: readSteeringMap(read) };
    case CommandKind.settings:
      return { kind, settings: readSettingsRevision(read) };
    case CommandKind.sets:
      return { kind, batch: readSetBatch(read) };
    default:
      return null;
  }
}

function readSetBatch(read: FieldReader): SetBatch {
  return {
    node: read.text('node'),
    run: read.text('run'),
    sequence: read.integer('sequence'),
    atMs: read.integer('atMs'),
    wallMs: read.integer('wallMs'),
    declared: read.texts('declared'),
    set: read.text('set'),
    rows: read.bytes('rows'),
    ...(read.hasMore && { bootIndex: read.integer('bootIndex') }),
    ...(read.hasMore && { knowsSources: read.integer('knowsSources') === 1 }),
  };
}
