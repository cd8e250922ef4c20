import { CommandFormatError } from '../../base/errors.ts';
import type { FieldReader } from './field-reader.ts';

/** It divides evenly among up to six firewalls. */
export const bucketCount = 120;
export const allBuckets: readonly number[] = Array.from({ length: bucketCount }, (_, at) => at);
/** The slot of no firewall. */
export const noOwner = 0xff;

/** A firewall that has the section `steering`. */
export interface SteeringMember {
  readonly id: string;
  /** Its number in `owners`, in frames and in rules. */
  readonly slot: number;
  /** Of its inside interfaces, and then of its outside ones. */
  readonly macs: readonly string[];
  /** A hash of its kernel's incarnation. */
  readonly boot: number;
  /** The revision that brought its MAC addresses. */
  readonly since: number;
}

/** Which firewall carries the flows of which outside hosts. A command has the whole map, and applies only to the revision before its own. */
export interface SteeringMap {
  readonly revision: number;
  /** Random, 16 hexadecimal digits. A frame without it changes no owner. */
  readonly cookie: string;
  readonly members: readonly SteeringMember[];
  /** A slot for each bucket. Empty until all firewalls can steer. */
  readonly owners: readonly number[];
}

export const noSteering: SteeringMap = { revision: 0, cookie: '', members: [], owners: [] };

export function steeringFieldsOf({ revision, cookie, owners, members }: SteeringMap): unknown[] {
  const listed = members.flatMap(({ id, slot, macs, boot, since }) => [
    id,
    slot,
    macs,
    boot,
    since,
  ]);
  return [revision, cookie, Buffer.from(owners), members.length, ...listed];
}

/** @throws {CommandFormatError} Also for a text that would not be safe in a rule. */
export function readSteeringMap(read: FieldReader): SteeringMap {
  const [revision, cookie] = [read.integer('revision'), read.text('cookie')];
  const owners = [...read.bytes('owners')];
  const members: SteeringMember[] = [];
  for (let left = read.integer('members'); left > 0; left -= 1) {
    members.push({
      id: read.text('id'),
      slot: read.integer('slot'),
      macs: read.texts('macs'),
      boot: read.integer('boot'),
      since: read.integer('since'),
    });
  }
  const isValid =
    /^[\da-f]{16}$/.test(cookie) &&
    [0, bucketCount].includes(owners.length) &&
    members.every(({ slot, macs }) => slot < noOwner && macs.every(isMac));
  if (!isValid) throw new CommandFormatError('the steering map is malformed');
  return { revision, cookie, members, owners };
}

function isMac(text: string): boolean {
  return /^[\da-f]{2}(?::[\da-f]{2}){5}$/.test(text);
}
