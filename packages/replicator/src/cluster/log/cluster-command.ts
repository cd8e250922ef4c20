import { CommandKind } from './command-kind.ts';
import type { FieldReader } from './field-reader.ts';
import type { SetBatch } from './sets/set-table.ts';
import {
  readSettingsRevision,
  type SettingsRevision,
  settingsFieldsOf,
} from './settings-history.ts';
import { readSteeringMap, type SteeringMap, steeringFieldsOf } from './steering-map.ts';
import type { TokenRecord } from './token-table.ts';

/** Every member is to say how its machine is set up (rule K15). */
export interface SurveyCommand {
  readonly kind: typeof CommandKind.survey;
  /** Random; the answers carry it. */
  readonly request: string;
}

/** A member's answer to a `SurveyCommand`. */
export interface SurveyedCommand {
  readonly kind: typeof CommandKind.surveyed;
  readonly request: string;
  readonly node: string;
  /** Its wall clock, for people. */
  readonly wallClockMs: number;
  /** `HostFacts.facts`. */
  readonly facts: Readonly<Record<string, string>>;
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
  | SurveyCommand
  | SurveyedCommand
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
    case CommandKind.survey:
      return [command.request];
    case CommandKind.surveyed:
      return [
        command.request,
        command.node,
        command.wallClockMs,
        Object.entries(command.facts).flat(),
      ];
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
  switch (kind) {
    case CommandKind.survey:
      return { kind, request: read.text('request') };
    case CommandKind.surveyed:
      return {
        kind,
        request: read.text('request'),
        node: read.text('node'),
        wallClockMs: read.integer('wallClockMs'),
        facts: pairsOf(read.texts('facts')),
      };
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

/** Names and values by turns. */
function pairsOf(texts: readonly string[]): Readonly<Record<string, string>> {
  const names = texts.filter((_, position) => position % 2 === 0);
  return Object.fromEntries(names.map((name, i) => [name, texts[2 * i + 1] ?? '']));
}
