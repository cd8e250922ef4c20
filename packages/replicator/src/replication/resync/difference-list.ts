import {
  FlowAttribute,
  type FlowFields,
  FlowKeyProbe,
  type FlowRecord,
} from '@raftwall/flow-table';
import { Packr } from 'msgpackr';
import { CommandFormatError } from '../../base/errors.ts';
import { unpackArray } from '../../cluster/log/field-reader.ts';
import { copyOfFlow, packFlows, unpackFlows } from '../flows/packed-flows.ts';

/**
 * How one side of a comparison differs from the other: it lacks a flow, has an extra one, or has other attributes. The numbers are stored,
 * so they must not change.
 */
export const DifferenceKind = { missing: 1, extra: 2, different: 3 } as const;

export type DifferenceKind = (typeof DifferenceKind)[keyof typeof DifferenceKind];

/** What may differ in a flow. */
export const DifferingPart = { ...FlowAttribute, expectation: 1 << 16 } as const;

/** One flow in which two sides differ. */
export interface Difference {
  readonly kind: DifferenceKind;
  /** `DifferingPart` bits that differ; 0 unless `different`. */
  readonly attributes: number;
  /** The flow as the compared side has it. For the kind `missing`, the flow as the other side has it. */
  readonly flow: FlowRecord;
  /** If one of the flow's expectations differs, that expectation's key. `encode` leaves this field out. */
  readonly expectation?: string | undefined;
}

const packr = new Packr({ useRecords: false });

/** The differences that a comparison has found on one side. All are counted, and the first `namedMax` are kept with their flows in `named`. */
export class DifferenceList {
  readonly #namedMax: number;
  readonly named: Difference[] = [];
  missing = 0;
  extra = 0;
  different = 0;

  constructor(namedMax: number) {
    this.#namedMax = namedMax;
  }

  get count(): number {
    return this.missing + this.extra + this.different;
  }

  add(kind: DifferenceKind, flow: FlowFields, attributes = 0, expectation?: string): void {
    if (kind === DifferenceKind.missing) this.missing += 1;
    else if (kind === DifferenceKind.extra) this.extra += 1;
    else this.different += 1;
    if (this.named.length >= this.#namedMax) return;
    this.named.push({ kind, attributes, flow: copyOfFlow(flow), expectation });
  }

  addExpectation(master: FlowFields, key: string): void {
    this.add(DifferenceKind.different, master, DifferingPart.expectation, key);
  }

  addAll(other: DifferenceList): void {
    this.missing += other.missing;
    this.extra += other.extra;
    this.different += other.different;
    this.named.push(...other.named.slice(0, this.#namedMax - this.named.length));
  }

  /**
   * The differences whose flows also differed in `earlier`. If either list has counted more differences than it keeps in `named`, the lists
   * cannot be matched, and all differences of this list are returned.
   */
  lasting(earlier: DifferenceList, namedMax: number): DifferenceList {
    const lasting = new DifferenceList(namedMax);
    if (this.named.length < this.count || earlier.named.length < earlier.count) {
      lasting.addAll(this);
      return lasting;
    }
    const probe = new FlowKeyProbe();
    const nameOf = (it: Difference): string => it.expectation ?? probe.set(it.flow).text();
    const names = new Set(earlier.named.map(nameOf));
    for (const it of this.named) {
      if (names.has(nameOf(it))) lasting.add(it.kind, it.flow, it.attributes);
    }
    return lasting;
  }

  /** Encodes the differences in `named` for `decodeDifferences`. Each takes less than 256 bytes. */
  encode(): Uint8Array {
    const kinds = this.named.map(({ kind }) => kind);
    const attributes = this.named.map((it) => it.attributes);
    return packr.pack([kinds, attributes, packFlows(this.named.map(({ flow }) => flow))]);
  }
}

/** @throws {CommandFormatError | FlowCodecError} If the bytes are no such list. */
export function decodeDifferences(bytes: Uint8Array): readonly Difference[] {
  if (bytes.length === 0) return [];
  const [kinds, attributes, flows] = unpackArray(bytes);
  if (!Array.isArray(kinds) || !Array.isArray(attributes) || !(flows instanceof Uint8Array))
    throw new CommandFormatError('not a list of differences');
  return unpackFlows(flows).map((flow, at) => {
    const kind = Object.values(DifferenceKind).find((known) => known === kinds[at]);
    if (kind === undefined) throw new CommandFormatError('unknown kind of difference');
    return { kind, attributes: Number(attributes[at]) & 0x1ffff, flow };
  });
}
