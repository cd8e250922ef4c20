import { CommandKind } from './command-kind.ts';
import type { FieldReader } from './field-reader.ts';

/** A person moves the virtual address to the target (design, section 7): in `follow` every other member steps back for it. */
export interface HandoverCommand {
  readonly kind: typeof CommandKind.handover;
  readonly group: string;
  readonly target: string;
}

/** The addresses of the group are about to be moved to one of `targets`, see `Preparation`. */
export interface PrepareCommand {
  readonly kind: typeof CommandKind.prepare;
  /** Random; the answers carry it. */
  readonly request: string;
  readonly group: string;
  readonly targets: readonly string[];
}

/** A member has done its part of a `PrepareCommand`. */
export interface PreparedCommand {
  readonly kind: typeof CommandKind.prepared;
  readonly request: string;
  readonly group: string;
  readonly node: string;
}

/** How addresses move on purpose. */
export type MoveCommand = HandoverCommand | PrepareCommand | PreparedCommand;

/** The fields of the command's array, behind version and kind. */
export function moveFieldsOf(command: MoveCommand): readonly unknown[] {
  switch (command.kind) {
    case CommandKind.handover:
      return [command.group, command.target];
    case CommandKind.prepare:
      return [command.request, command.group, command.targets];
    case CommandKind.prepared:
      return [command.request, command.group, command.node];
  }
}

/**
 * The command of that kind; null if it is none of these.
 *
 * @throws {CommandFormatError} If a field is wrong.
 */
export function moveCommandOf(kind: number, read: FieldReader): MoveCommand | null {
  switch (kind) {
    case CommandKind.handover:
      return { kind, group: read.text('group'), target: read.text('target') };
    case CommandKind.prepare:
      return {
        kind,
        request: read.text('request'),
        group: read.text('group'),
        targets: read.texts('targets'),
      };
    case CommandKind.prepared:
      return {
        kind,
        request: read.text('request'),
        group: read.text('group'),
        node: read.text('node'),
      };
    default:
      return null;
  }
}
