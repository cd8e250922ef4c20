import { ExpectationTable } from '@raftwall/flow-table';
import { Packr, Unpackr } from 'msgpackr';
import { type ClusterConfig, decodeConfig, encodeConfig } from 'raft-ts';
import { ClusterStateFormatError } from '../errors.ts';
import type { Outcome, RefusedReason } from '../ports.ts';
import { ActivationLog } from './activation-log.ts';
import type {
  ActivateCommand,
  AliveCommand,
  BatchCommand,
  FeatureCommand,
  LimitCommand,
  MemberCommand,
  ReleaseCommand,
  SyncedCommand,
} from './command.ts';
import { FieldReader } from './field-reader.ts';
import { SetTable } from './sets/set-table.ts';
import { type SettingsRevision, settingsRevisionsKept } from './settings-history.ts';
import { noSteering, readSteeringMap, type SteeringMap, steeringFieldsOf } from './steering-map.ts';
import { type TokenRecord, TokenTable } from './token-table.ts';

const stateVersion = 1;
/** With expectations; a state without any stays readable by releases that know none. */
const stateVersionExpectations = 2;

/** Who may write the flows of a traffic group, as committed (rules A1 to A4). */
export interface GroupState {
  readonly name: string;
  /** Number of the newest accepted activation, 0 before any. */
  readonly epoch: number;
  readonly node: string | null;
  readonly attempt: string;
  /** The kernel that became the truth with this epoch. */
  readonly kernelIncarnation: string;
  /** The epoch has ended without a successor: its batches are refused, and anybody may activate. */
  readonly released: boolean;
  /** The node has brought its kernel up to the activation: from then on the kernel was the truth (rule K8). */
  readonly promoted: boolean;
  /** The only batch sequence that apply takes next. */
  readonly nextSequence: number;
}

/** What a member has committed about itself. */
export interface MemberState {
  readonly id: string;
  readonly addresses: readonly string[];
  /** Those of `addresses` that it has had only as MASTER. */
  readonly floating: readonly string[];
  /** The interface of each address; empty if a release before 0.4.0 announced or stored them. */
  readonly interfaces: readonly string[];
  /** Empty for a witness, which has none (rule V10). */
  readonly kernelIncarnation: string;
  /** That kernel was in sync with the table at least once. */
  readonly synced: boolean;
  /** It said last that it may take the virtual address over. */
  readonly ready: boolean;
  /** Log index at which it last named its kernel; 0: not known. */
  readonly announcedIndex: number;
  /** What it said that it understands in the log, 0 if nothing. */
  readonly featureLevel: number;
}

/** Rule V10: it has told of itself, and has no kernel. */
export function isWitness(member: MemberState | undefined): boolean {
  return member !== undefined && member.announcedIndex > 0 && member.kernelIncarnation === '';
}

export const accepted: Outcome = { kind: 'accepted' };
const duplicate: Outcome = { kind: 'duplicate' };
const refusals: Readonly<Record<RefusedReason, Outcome>> = {
  'stale-epoch': { kind: 'refused', reason: 'stale-epoch' },
  gap: { kind: 'refused', reason: 'gap' },
  'epoch-moved': { kind: 'refused', reason: 'epoch-moved' },
  malformed: { kind: 'refused', reason: 'malformed' },
};

export function refused(reason: RefusedReason): Outcome {
  return refusals[reason];
}

/** Below it, removed members are kept, as the programs did that wrote such logs. */
const forgettingLevel = 1;

/** Flows that a cluster carries until its limit is set otherwise. */
const flowsMaxDefault = 1_048_576;

const noGroup = {
  epoch: 0,
  node: null,
  attempt: '',
  kernelIncarnation: '',
  released: true,
  promoted: false,
  nextSequence: 1,
} as const;

/**
 * The replicated state beside the flows: epochs, sequences and members. A pure function of the log: no clock, no local
 * knowledge, so that every member decides alike.
 */
export class ClusterState {
  /** What the helpers of the replicated flows expect. */
  readonly expectations = new ExpectationTable();
  readonly activations = new ActivationLog();
  readonly tokens = new TokenTable();
  sets = new SetTable();
  /** The newest last. */
  settings: readonly SettingsRevision[] = [];
  readonly #groups = new Map<string, GroupState>();
  readonly #members = new Map<string, MemberState>();
  #flowsMax = flowsMaxDefault;
  #featureLevel = 0;
  #generation = 0;
  #steering = noSteering;
  #config: ClusterConfig | null = null;

  /** How many flows capture may let into the table (rule T3). */
  get flowsMax(): number {
    return this.#flowsMax;
  }

  /** What the log may hold, because every member understands it (ADR 5). */
  get featureLevel(): number {
    return this.#featureLevel;
  }

  /** Raft's members as committed here, so that the log may be cut behind the entry that says so; null before any change. */
  get config(): ClusterConfig | null {
    return this.#config;
  }

  get steering(): SteeringMap {
    return this.#steering;
  }

  group(name: string): GroupState {
    return this.#groups.get(name) ?? { name, ...noGroup };
  }

  groups(): readonly GroupState[] {
    return [...this.#groups.values()];
  }

  member(id: string): MemberState | undefined {
    return this.#members.get(id);
  }

  members(): readonly MemberState[] {
    return [...this.#members.values()];
  }

  /** Decides about an activation, whose entry in the log is at `index`, and notes how. */
  activate(command: ActivateCommand, index: number): Outcome {
    const outcome = this.#activate(command);
    const refusedReason = outcome.kind === 'refused' ? outcome.reason : null;
    const { group, node } = command;
    const { epoch } = this.group(group);
    this.activations.note({ index, group, node, epoch, refusedReason });
    return outcome;
  }

  /** Rule A3: the first activation that names the current epoch wins. Rule A4: the same attempt again is a success. */
  #activate(command: ActivateCommand): Outcome {
    const group = this.group(command.group);
    if (group.attempt === command.attempt) return duplicate;
    if (group.epoch !== command.expectedEpoch) return refused('epoch-moved');
    this.#groups.set(command.group, {
      name: command.group,
      epoch: group.epoch + 1,
      node: command.node,
      attempt: command.attempt,
      kernelIncarnation: command.kernelIncarnation,
      released: false,
      promoted: false,
      nextSequence: 1,
    });
    this.#markSynced(command.node, command.kernelIncarnation);
    return accepted;
  }

  /** Whether that member has said of that kernel that it was in sync with the table at least once. */
  hasSynced(id: string, kernelIncarnation: string): boolean {
    const member = this.#members.get(id);
    return member?.synced === true && member.kernelIncarnation === kernelIncarnation;
  }

  /**
   * Whether a kernel that has been in sync is known to be running. Without one, the table may be outdated (rule K9).
   * An earlier kernel of the activating node does not count, nor does a member that has not announced its kernel since the roll call.
   */
  hasSyncedKernel(activating: {
    readonly node: string;
    readonly kernelIncarnation: string;
    readonly rollCallIndex: number;
  }): boolean {
    const { node, rollCallIndex } = activating;
    return this.members().some(({ id, synced, kernelIncarnation, announcedIndex }) => {
      if (!synced) return false;
      if (id === node) return kernelIncarnation === activating.kernelIncarnation;
      return rollCallIndex === 0 || announcedIndex > rollCallIndex;
    });
  }

  release(command: ReleaseCommand): Outcome {
    const group = this.group(command.group);
    if (group.epoch !== command.epoch || group.node !== command.node) return refused('stale-epoch');
    if (group.released) return duplicate;
    this.#groups.set(command.group, { ...group, released: true });
    return accepted;
  }

  /** Rule A1: only the next sequence of the current epoch and node. Moves the sequence when it accepts. */
  admitBatch(command: BatchCommand): Outcome {
    const group = this.group(command.group);
    if (!this.#isWriter(group, command)) return refused('stale-epoch');
    if (command.sequence < group.nextSequence) return duplicate;
    if (command.sequence > group.nextSequence) return refused('gap');
    const nextSequence = group.nextSequence + 1;
    this.#groups.set(command.group, { ...group, promoted: true, nextSequence });
    return accepted;
  }

  alive(command: AliveCommand): Outcome {
    const group = this.group(command.group);
    if (!this.#isWriter(group, command)) return refused('stale-epoch');
    if (!group.promoted) this.#groups.set(command.group, { ...group, promoted: true });
    return accepted;
  }

  announce(command: MemberCommand, index: number): Outcome {
    const known = this.#members.get(command.node);
    const sameKernel = known?.kernelIncarnation === command.kernelIncarnation;
    this.#members.set(command.node, {
      id: command.node,
      addresses: command.addresses,
      floating: command.floating ?? [],
      interfaces: command.interfaces ?? [],
      kernelIncarnation: command.kernelIncarnation,
      synced: sameKernel && known.synced,
      ready: command.ready,
      announcedIndex: index,
      featureLevel: command.featureLevel,
    });
    return accepted;
  }

  synced(command: SyncedCommand): Outcome {
    const known = this.#members.get(command.node);
    if (known?.kernelIncarnation !== command.kernelIncarnation) return refused('stale-epoch');
    if (known.synced) return duplicate;
    this.#markSynced(command.node, command.kernelIncarnation);
    return accepted;
  }

  limit(command: LimitCommand): Outcome {
    this.#flowsMax = command.flowsMax;
    return accepted;
  }

  noteToken(record: TokenRecord): Outcome {
    this.tokens.merge(record);
    return accepted;
  }

  steer(map: SteeringMap): Outcome {
    if (map.revision !== this.#steering.revision + 1) return refused('epoch-moved');
    this.#steering = map;
    return accepted;
  }

  reviseSettings(next: SettingsRevision): Outcome {
    if (next.revision !== (this.settings.at(-1)?.revision ?? 0) + 1) return refused('epoch-moved');
    this.settings = [...this.settings, next].slice(-settingsRevisionsKept);
    return accepted;
  }

  /** It never falls again. */
  raiseFeatureLevel({ level }: FeatureCommand): Outcome {
    if (level <= this.#featureLevel) return duplicate;
    this.#featureLevel = level;
    return accepted;
  }

  configure(config: ClusterConfig): void {
    this.#config = config;
    this.#recover(config.generation);
    if (this.#featureLevel >= forgettingLevel) this.#forgetFormerMembers(config);
  }

  /** What a member said of itself is void when it is removed: who comes back under its id begins anew. */
  #forgetFormerMembers({ voters, votersOutgoing, learners }: ClusterConfig): void {
    const present = new Set([...voters, ...votersOutgoing, ...learners]);
    for (const id of this.#members.keys()) if (!present.has(id)) this.#members.delete(id);
  }

  /**
   * Rule L4: the cluster was recovered from one member, and its log may lack what was acknowledged before. Every epoch ends:
   * what a node proposes under one of before is refused, and whoever carries traffic activates anew.
   */
  #recover(generation: number): void {
    if (generation <= this.#generation) return;
    this.#generation = generation;
    for (const { name, epoch } of this.groups()) {
      this.#groups.set(name, { name, ...noGroup, epoch: epoch + 1 });
    }
  }

  #isWriter(group: GroupState, command: { epoch: number; node: string }): boolean {
    return group.epoch === command.epoch && group.node === command.node && !group.released;
  }

  #markSynced(node: string, kernelIncarnation: string): void {
    const unknown = {
      addresses: [],
      floating: [],
      interfaces: [],
      announcedIndex: 0,
      ready: false,
      featureLevel: 0,
    };
    const known = { ...unknown, ...this.#members.get(node) };
    this.#members.set(node, { ...known, id: node, kernelIncarnation, synced: true });
  }

  /** Becomes what a snapshot holds; `other` is not used afterwards. */
  replaceWith(other: ClusterState): void {
    this.#groups.clear();
    this.#members.clear();
    for (const group of other.groups()) this.#groups.set(group.name, group);
    for (const member of other.members()) this.#members.set(member.id, member);
    this.#flowsMax = other.#flowsMax;
    this.#featureLevel = other.#featureLevel;
    this.#generation = other.#generation;
    this.#config = other.#config;
    this.#steering = other.#steering;
    this.settings = other.settings;
    this.sets = other.sets;
    this.expectations.clear();
    this.expectations.apply(other.expectations.encode());
    this.activations.replaceWith(other.activations.decided);
    this.tokens.replaceWith(other.tokens.all());
  }

  /** Bytes for the checkpoint's `meta` (rule T1). */
  encode(): Uint8Array {
    const groups = this.groups().map((g) => [
      g.name,
      g.epoch,
      g.node,
      g.attempt,
      g.kernelIncarnation,
      g.released,
      g.promoted,
      g.nextSequence,
    ]);
    const members = this.members().map((m) => [
      m.id,
      m.addresses,
      m.kernelIncarnation,
      m.synced,
      m.announcedIndex,
      m.ready,
      m.featureLevel,
      m.floating,
      m.interfaces,
    ]);
    const tokens = this.tokens.all();
    const optional = [
      tokens.length > 0 ? tokens : null,
      this.#steering.revision > 0 ? steeringFieldsOf(this.#steering) : null,
      this.settings.length > 0 ? this.settings : null,
      this.sets.writers.size > 0 ? this.sets.pack() : null,
    ];
    const hasExpectations = this.expectations.size > 0;
    return new Packr({ useRecords: false }).pack([
      hasExpectations ? stateVersionExpectations : stateVersion,
      groups,
      members,
      this.#flowsMax,
      this.#generation,
      this.#config && encodeConfig(this.#config),
      this.expectations.encode(),
      this.#featureLevel,
      this.activations.encode(),
      ...optional.slice(0, optional.findLastIndex((it) => it !== null) + 1),
    ]);
  }

  /** @throws {ClusterStateFormatError} If the bytes are damaged or of a newer format version. */
  static decode(bytes: Uint8Array): ClusterState {
    const state = new ClusterState();
    try {
      const content = new Unpackr({ useRecords: false }).unpack(bytes);
      const [version, groups, members, flowsMax, generation = 0, config = null] = content;
      const [expectations, featureLevel = 0, activations = [], tokens, steering, settings, sets] =
        content.slice(6);
      if (version !== stateVersion && version !== stateVersionExpectations) {
        throw new ClusterStateFormatError(
          `format version ${version}, this program reads ${stateVersionExpectations}`,
        );
      }
      state.#flowsMax = flowsMax;
      state.#featureLevel = featureLevel;
      state.#generation = generation;
      state.#config = config && decodeConfig(config);
      state.activations.decode(activations);
      state.tokens.replaceWith(tokens ?? []);
      state.settings = settings ?? [];
      state.sets = new SetTable(sets);
      if (steering) state.#steering = readSteeringMap(new FieldReader([version, ...steering]));
      if (expectations !== undefined) state.expectations.apply(expectations);
      for (const [
        name,
        epoch,
        node,
        attempt,
        kernelIncarnation,
        released,
        promoted,
        nextSequence,
      ] of groups) {
        state.#groups.set(name, {
          name,
          epoch,
          node,
          attempt,
          kernelIncarnation,
          released,
          promoted,
          nextSequence,
        });
      }
      for (const [
        id,
        addresses,
        kernelIncarnation,
        synced,
        announcedIndex = 0,
        ready = false,
        saidLevel = 0,
        floating = [],
        interfaces = [],
      ] of members) {
        const said = { addresses, floating, interfaces, kernelIncarnation, announcedIndex, ready };
        state.#members.set(id, { id, ...said, synced, featureLevel: saidLevel });
      }
    } catch (cause) {
      if (cause instanceof ClusterStateFormatError) throw cause;
      throw new ClusterStateFormatError(String(cause));
    }
    return state;
  }
}
