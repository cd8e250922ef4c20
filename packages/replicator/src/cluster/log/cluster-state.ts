import { ExpectationTable } from '@raftwall/flow-table';
import { Packr, Unpackr } from 'msgpackr';
import { type ClusterConfig, decodeConfig, encodeConfig } from 'raft-ts';
import { ClusterStateFormatError } from '../../base/errors.ts';
import type { Outcome, RefusedReason } from '../../base/ports.ts';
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
/** The format version of a state that has expectations. One without any keeps the older version, which older releases can read. */
const stateVersionExpectations = 2;

/** The committed record of which node may write the flows of a traffic group. */
export interface GroupState {
  readonly name: string;
  /** Number of the newest accepted activation, 0 before any. */
  readonly epoch: number;
  readonly node: string | null;
  readonly attempt: string;
  /** The kernel that became authoritative with this epoch. */
  readonly kernelIncarnation: string;
  /** The epoch has ended without a successor. Its batches are refused, and any node may become active. */
  readonly released: boolean;
  /** The node has written all flows up to its activation into its kernel. From then on, that kernel is authoritative. */
  readonly promoted: boolean;
  /** The sequence number that the next batch must have to be accepted. */
  readonly nextSequence: number;
}

/** The facts that a member has announced about itself in the log. */
export interface MemberState {
  readonly id: string;
  readonly addresses: readonly string[];
  /** Those of `addresses` that it has had only as MASTER. */
  readonly floating: readonly string[];
  /** The interface of each address; empty if a release before 0.4.0 announced or stored them. */
  readonly interfaces: readonly string[];
  /** Identifies the member's running kernel. Empty for a witness, which writes to no kernel. */
  readonly kernelIncarnation: string;
  /** That kernel was in sync with the table at least once. */
  readonly synced: boolean;
  /** By its latest announcement, the member is ready to take over the VIPs. */
  readonly ready: boolean;
  /** The log index at which the member last announced its kernel; 0 if unknown. */
  readonly announcedIndex: number;
  /** The highest feature level of the log that the member supports; 0 if it has announced none. */
  readonly featureLevel: number;
}

/** A witness is a member that has announced itself without a kernel. */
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

/** Below this feature level, removed members stay in the state, because the releases that wrote such logs kept them. */
const forgettingLevel = 1;

/** The limit of replicated flows, until an operator sets another. */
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
  /** The expectations of the replicated flows' conntrack helpers. */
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

  /** The limit of replicated flows. The active node enforces it before it proposes a flow. */
  get flowsMax(): number {
    return this.#flowsMax;
  }

  /** The feature level that every member supports. The log may use only its features (ADR 5). */
  get featureLevel(): number {
    return this.#featureLevel;
  }

  /** The last committed Raft configuration, kept here so that its log entry can be compacted. null before any change. */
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

  /** Accepts or refuses the activation at log index `index`, and records the outcome. */
  activate(command: ActivateCommand, index: number): Outcome {
    const outcome = this.#activate(command);
    const refusedReason = outcome.kind === 'refused' ? outcome.reason : null;
    const { group, node } = command;
    const { epoch } = this.group(group);
    this.activations.note({ index, group, node, epoch, refusedReason });
    return outcome;
  }

  /** The first activation that names the current epoch wins. A retry of the winning attempt succeeds too. */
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

  /** Whether the member has announced that this kernel was in sync with the table at least once. */
  hasSynced(id: string, kernelIncarnation: string): boolean {
    const member = this.#members.get(id);
    return member?.synced === true && member.kernelIncarnation === kernelIncarnation;
  }

  /**
   * Whether a kernel that has been in sync is known to be running. Without one, the table may be outdated.
   * An earlier kernel of the activating node does not count, nor does a member that has not answered the liveness probe.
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

  /** Accepts only the next batch of the current epoch and active node, and then advances the sequence number. */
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

  /** The feature level is never lowered. */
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

  /** Drops the announcements of removed members, so that a new member with the same id inherits none. */
  #forgetFormerMembers({ voters, votersOutgoing, learners }: ClusterConfig): void {
    const present = new Set([...voters, ...votersOutgoing, ...learners]);
    for (const id of this.#members.keys()) if (!present.has(id)) this.#members.delete(id);
  }

  /**
   * The cluster was recovered from one member, whose log may lack acknowledged entries. So every epoch ends:
   * proposals of an earlier epoch are refused, and the node that carries the traffic must become active again.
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

  /** Replaces this state with that of a snapshot. `other` must not be used afterwards. */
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

  /** Encodes the state for the checkpoint's `meta`. */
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
