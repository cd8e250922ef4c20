import {
  type FlowFields,
  type FlowRecord,
  OperationKind,
  OperationReader,
  OperationWriter,
} from '@raftwall/flow-table';
import { ConntrackStatus, TcpState } from '@raftwall/netlink/constants';
import { afterReply } from '../../flows/first-reply.ts';
import { sameKey, sameReply } from '../../flows/flow-place.ts';
import { isClosingTcp, stageOf } from '../../flows/flow-progress.ts';
import { copyOfFlow, packFlows, unpackFlows } from '../../flows/packed-flows.ts';
import type { BatchCommand } from '../../log/command.ts';
import type { NodeContext } from '../../log/node-context.ts';
import type { PathClient } from '../../path/path-client.ts';
import {
  decodePathMessage,
  encodePathMessage,
  MessageFlag,
  MessageKind,
  type PathMessage,
  recordsMax,
  Verdict,
} from '../../path/peer-message.ts';
import { RecordReader, RecordWriter } from '../../path/record-list.ts';
import { encodePeerMessage, type PeerMessage, PeerMessageKind } from './messages.ts';

export interface OlderMembersDependencies extends NodeContext {
  readonly path: PathClient;
  readonly groupOf: (flow: FlowFields) => string | undefined;
  /** The batch that has the group's newest change; null unless this node is active. */
  readonly lastPending: (group: string) => number | null;
}

/** A positive tag marks a connection that the log lacks. */
interface Tagged {
  readonly flow: FlowRecord;
  readonly tag: number;
}

/** The first feature level with generations. Level 2 is release 0.2.0, and earlier ones get their flows from the log alone. */
const generationsLevel = 3;
/** The name under which it sends to the data path. No member has it. */
const self = '';
const rememberedMax = 1_024;

/** Translates between the data path's messages and those of release 0.2.0, for the time of a rolling upgrade. */
export class OlderMembers {
  readonly #node: string;
  readonly #dependencies: OlderMembersDependencies;
  readonly #records = new RecordWriter();
  /** By id: the requests to the data path, and those to older members. */
  readonly #local = new Map<number, (answer: PathMessage) => void>();
  readonly #remote = new Map<string, (answer: PeerMessage) => void>();
  /** By report; null while it is being written. A repeated report must not reopen a connection. */
  readonly #receipts = new Map<string, Uint8Array | null>();
  #lastId = 0;

  constructor(node: string, dependencies: OlderMembersDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  /** Whether messages for this name need `send`. */
  includes(name: string): boolean {
    return (this.#dependencies.state.member(name)?.featureLevel ?? 0) < generationsLevel;
  }

  /** @returns whether the member gets the message */
  send(to: string, bytes: Uint8Array): boolean {
    const message = decodePathMessage(bytes);
    if (message.kind === MessageKind.answer) {
      if (to === self) take(this.#local, message.id)?.(message);
      return true;
    }
    const records = recordsOf(message.body);
    if (this.#dependencies.state.member(to)?.featureLevel !== 2 || records.length === 0)
      return false;
    const flows = records.map(({ flow }) => flow);
    const reply = (body: RecordWriter | Uint8Array, flags = 0): void =>
      this.#post(to, MessageKind.answer, flags, message.id, body);
    if (message.kind === MessageKind.ask) {
      // Unlike a query, it changes nothing.
      return this.#ask(
        to,
        { kind: PeerMessageKind.refusal, operations: packFlows(flows) },
        (answer) =>
          reply(
            this.#pack(tagged(unpackFlows(answer.operations), 0)),
            answer.isInSync ? MessageFlag.inSync : 0,
          ),
      );
    }
    if ((message.flags & MessageFlag.claim) === 0) return this.#report(to, records, reply);
    return this.#ask(
      to,
      { kind: PeerMessageKind.restart, operations: packFlows(flows) },
      (answer) => {
        const rivals = unpackFlows(answer.operations);
        reply(
          Uint8Array.from(flows, (flow) =>
            rivals.some((it) => sameReply(it, flow)) ? Verdict.clashed : Verdict.taken,
          ),
        );
      },
    );
  }

  /** @throws {FlowCodecError} */
  onEarlyCopies({ group, epoch, node, sequence, operations }: BatchCommand): void {
    const now = this.#dependencies.state.group(group);
    if (epoch !== now.epoch || node !== now.node || now.released || sequence < now.nextSequence)
      return;
    for (const records = operationsOf(operations); records.length > 0; ) {
      this.#post(
        node,
        MessageKind.state,
        MessageFlag.older,
        0,
        this.#pack(records.splice(0, recordsMax)),
      );
    }
  }

  async onMessage(message: PeerMessage): Promise<void> {
    const { kind, id, operations } = message;
    const { answer, receipt, report, claim, restart, query, refusal } = PeerMessageKind;
    if (kind === answer || kind === receipt) take(this.#remote, id)?.(message);
    else if (kind === report) await this.#onReport(message);
    else if (kind === claim || kind === restart) {
      const flows = unpackFlows(operations);
      const verdicts = await this.#write(tagged(flows.map(afterReply), 1), MessageFlag.claim);
      this.#answer(
        message,
        flows.filter((_, at) => verdicts[at] === Verdict.clashed),
        true,
      );
    } else if (kind === query || kind === refusal) {
      const found = await this.#request(MessageKind.ask, 0, tagged(unpackFlows(operations), 0));
      const flows = recordsOf(found.body).map(({ flow }) => flow);
      // No claim follows for a flow without SNAT.
      const handshakes = flows.filter(
        (it) => stageOf(it) === TcpState.synSent && !(it.status & ConntrackStatus.sourceNat),
      );
      if (kind === query)
        await this.#write(tagged(handshakes.map(afterReply), 1), MessageFlag.claim);
      this.#answer(message, flows, (found.flags & MessageFlag.inSync) !== 0);
    }
  }

  /** A former MASTER with release 0.2.0 or 0.3.0 hands its flows over in a question. @returns one byte: 1 if this node is active */
  async adopt(group: string, body: Uint8Array): Promise<Uint8Array> {
    const { table, lastPending } = this.#dependencies;
    if (lastPending(group) === null) return Uint8Array.of(0);
    const flows = unpackFlows(body).filter((flow) => table.find(flow) < 0);
    await this.#write(tagged(flows, 0), 0);
    return Uint8Array.of(1);
  }

  async #onReport({ node, id, group, epoch, operations }: PeerMessage): Promise<void> {
    const { state, consensus, lastPending } = this.#dependencies;
    if (lastPending(group) === null || epoch !== state.group(group).epoch) return;
    if (!this.#receipts.has(id)) {
      remember(this.#receipts, id, null);
      const records = operationsOf(operations);
      const verdicts = await this.#write(records, 0);
      const refused = records.filter(
        ({ tag }, at) => tag > 0 && verdicts[at]! >= Verdict.originalInUse,
      );
      const receipt = {
        kind: PeerMessageKind.receipt,
        node: this.#node,
        id,
        group,
        epoch,
        sequence: lastPending(group) ?? 0,
      };
      remember(
        this.#receipts,
        id,
        encodePeerMessage({ ...receipt, operations: packFlows(refused.map(({ flow }) => flow)) }),
      );
    }
    const receipt = this.#receipts.get(id);
    if (receipt) consensus.sendDirect?.(node, receipt);
  }

  /** A report has the flows of one group. The others are repeated. */
  #report(to: string, records: readonly Tagged[], reply: (verdicts: Uint8Array) => void): boolean {
    const { state, groupOf } = this.#dependencies;
    const group = groupOf(records[0]!.flow) ?? '';
    const { node, epoch, released } = state.group(group);
    if (node !== to || released) return false;
    const writer = new OperationWriter();
    for (const { flow, tag } of records) {
      if (tag > 0) writer.delete(flow);
      if (tag > 0 || !isClosingTcp(flow)) writer.create(flow);
      else writer.update(flow);
    }
    return this.#ask(
      to,
      { kind: PeerMessageKind.report, group, epoch, operations: writer.finish() },
      (receipt) => {
        const refused = unpackFlows(receipt.operations);
        const verdictOf = ({ flow }: Tagged): number => {
          if (groupOf(flow) !== group) return Verdict.later;
          return refused.some((it) => sameKey(it, flow)) ? Verdict.replyInUse : Verdict.taken;
        };
        reply(Uint8Array.from(records, verdictOf));
      },
    );
  }

  #ask(
    to: string,
    question: Pick<PeerMessage, 'kind' | 'operations'> & Partial<PeerMessage>,
    onAnswer: (answer: PeerMessage) => void,
  ): boolean {
    const { consensus, newId } = this.#dependencies;
    const id = newId();
    remember(this.#remote, id, onAnswer);
    return (
      consensus.sendDirect?.(to, encodePeerMessage({ ...question, node: this.#node, id })) ?? false
    );
  }

  #answer({ node, id }: PeerMessage, flows: readonly FlowFields[], isInSync: boolean): void {
    const { consensus, appliedIndex } = this.#dependencies;
    const answer = {
      kind: PeerMessageKind.answer,
      node: this.#node,
      id,
      sequence: appliedIndex(),
      isInSync,
    };
    consensus.sendDirect?.(node, encodePeerMessage({ ...answer, operations: packFlows(flows) }));
  }

  /** @returns their verdicts */
  async #write(records: readonly Tagged[], flags: number): Promise<readonly number[]> {
    const verdicts: number[] = [];
    for (let at = 0; at < records.length; at += recordsMax) {
      const page = records.slice(at, at + recordsMax);
      verdicts.push(
        ...(await this.#request(MessageKind.state, flags | MessageFlag.older, page)).body,
      );
    }
    return verdicts;
  }

  #request(kind: number, flags: number, records: readonly Tagged[]): Promise<PathMessage> {
    return new Promise((resolve) => {
      this.#lastId = (this.#lastId % 2 ** 30) + 1;
      remember(this.#local, this.#lastId, resolve);
      this.#post(self, kind, flags, this.#lastId, this.#pack(records));
    });
  }

  #post(
    from: string,
    kind: number,
    flags: number,
    id: number,
    body: RecordWriter | Uint8Array,
  ): void {
    const bytes = encodePathMessage({ kind, flags, id, from, clock: 0, index: 0 }, body);
    this.#dependencies.path.post({ kind: 'peer', bytes });
  }

  #pack(records: readonly Tagged[]): RecordWriter {
    for (const { flow, tag } of records) this.#records.add(flow, tag);
    return this.#records;
  }
}

function tagged(flows: readonly FlowRecord[], tag: number): Tagged[] {
  return flows.map((flow) => ({ flow, tag }));
}

function recordsOf(bytes: Uint8Array): Tagged[] {
  const records: Tagged[] = [];
  for (const reader = new RecordReader().reset(bytes); reader.next(); ) {
    records.push({ flow: copyOfFlow(reader.flow), tag: reader.tag });
  }
  return records;
}

function operationsOf(operations: Uint8Array): Tagged[] {
  const records: Tagged[] = [];
  for (const reader = new OperationReader(operations); reader.next(); ) {
    if (reader.kind > OperationKind.update) continue;
    records.push({
      flow: copyOfFlow(reader.fields),
      tag: Number(reader.kind === OperationKind.create),
    });
  }
  return records;
}

function remember<Key, Value>(map: Map<Key, Value>, key: Key, value: Value): void {
  map.set(key, value);
  if (map.size > rememberedMax) map.delete(map.keys().next().value!);
}

function take<Key, Value>(map: Map<Key, Value>, key: Key): Value | undefined {
  const value = map.get(key);
  map.delete(key);
  return value;
}
