import {
  type FlowFields,
  type FlowKeyFields,
  FlowKeyProbe,
  type FlowRecord,
} from '@raftwall/flow-table';
import { ConntrackStatus, Protocol, TcpState } from '@raftwall/netlink/constants';
import type { ArrivalQueue, ReplyQueue } from '../../base/ports.ts';
import { afterReply, isBegunHere, reopened } from '../flows/first-reply.ts';
import { replyKeyOf, sameKey } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { copyOfFlow, withTimeout } from '../flows/packed-flows.ts';
import { isClosedTcp, isOpenTcp, isReplied } from '../flows/tcp-tracking.ts';
import { isInjectable } from '../kernel/refused-attributes.ts';
import type { DataContext } from './context.ts';
import { DataEvent, withheld } from './messages/channel.ts';
import { MessageFlag, MessageKind, recordsMax, WriteResult } from './messages/peer-message.ts';
import { RecordReader, RecordWriter } from './messages/record-list.ts';
import { type Held, PacketGate } from './packet-gate.ts';
import type { Peers } from './peers.ts';
import { Reason } from './planner/plan-facts.ts';
import { establish } from './planner/plan-record.ts';

/** An entry that a firewall has under a held packet's tuple. */
interface Sighting {
  /**
   * The firewall that has the entry. null if `flow` is a new handshake that was inferred from a closing entry: it is then unknown which
   * firewall saw the SYN.
   */
  readonly node: string | null;
  readonly isInSync: boolean;
  readonly flow: FlowRecord;
  /**
   * Some firewall has not answered. It may be the one that saw the SYN, and may not get the flow from `#claim` either. No kernel would then
   * report the end of the handshake.
   */
  readonly isUnwatched?: boolean;
  /**
   * The entry is closing, but not yet in TIME_WAIT or CLOSE. Its kernel has missed the end of the close. A kernel ignores a SYN for the
   * tuple only in such a state.
   */
  readonly isHalfClosed?: boolean;
}

/** The flow that was chosen for a tuple's held packets, and the firewall that it is from. */
interface Choice extends Sighting {
  readonly held: Held;
}

/** Decides about a tuple's held packets from the entries that are known so far. @returns false to be called again after the next answer */
type Decide = (
  held: Held,
  seen: readonly Sighting[],
  isComplete: boolean,
  answers: number,
) => boolean;

type WriteCopies = (copies: Uint8Array, done: () => void) => void;

/** The timeout of an entry that is created for a held packet. When that packet passes, it sets the protocol's own timeout. */
const timeoutSeconds = 30;
/**
 * A SYN-ACK may be held this long. If it is released before the kernel has its flow, the firewall drops it, and TCP retransmits only after
 * a second.
 */
const handshakeMs = 1_000;

/**
 * Asymmetric paths: holds a packet that may be the first reply to a flow which another firewall has begun, and asks all firewalls for the
 * flow. It then gives the flow a generation, a number that orders the connections of one tuple, and sends the flow to all firewalls. The
 * packet is released when the kernels that need the flow have it. This needs neither the log nor an active node.
 */
export class Arrivals {
  readonly #context: DataContext;
  readonly #peers: Peers;
  readonly #write: WriteCopies;
  readonly #gates: PacketGate[] = [];
  readonly #writer = new RecordWriter();
  readonly #reader = new RecordReader();
  readonly #probe = new FlowKeyProbe();

  constructor(context: DataContext, peers: Peers, write: WriteCopies) {
    this.#context = context;
    this.#peers = peers;
    this.#write = write;
  }

  holdReplies(queue: ArrivalQueue): void {
    const { ports, feed } = this.#context;
    const gate = new PacketGate(queue, ports.clock, (late) => {
      feed.counts.asymmetricLate += late.length;
      feed.check(ports.clock.nowMs());
    });
    this.#gates.push(gate);
    gate.listen(
      () => Math.max(this.#context.deadlineMs, handshakeMs),
      (added) => {
        const hasClashed = ({ name }: Held): boolean => this.#context.clashed.has(name);
        gate.drop(added.filter(hasClashed));
        // A UDP packet may be no reply at all, but the first packet of a flow. So it waits only for the ordinary deadline.
        gate.limit(
          added.filter(({ key }) => key.protocol === Protocol.udp),
          this.#context.deadlineMs,
        );
        const [claims, copies]: [Choice[], Choice[]] = [[], []];
        const decide: Decide = (held, seen, isComplete, answers) => {
          const local = seen.find(({ node }) => node === this.#context.options.node)?.flow;
          const chosen = choose(
            held.key,
            seen,
            isComplete,
            answers < this.#context.settings.firewalls,
          );
          if (chosen === undefined && !isComplete) return false;
          if (hasClashed(held)) gate.drop([held]);
          else if (chosen === undefined) gate.release([held]);
          else if (this.#mayReopen(held.key, chosen.flow)) claims.push({ ...chosen, held });
          else if (isReplied(chosen.flow) || sameKey(chosen.flow, held.key)) {
            if (local === undefined) copies.push({ ...chosen, held });
            else gate.release([held]);
          } else if (hasLiveRival(chosen, local)) this.#block(gate, held);
          else claims.push({ ...chosen, held });
          return true;
        };
        this.#ask(added, decide, () => {
          this.#claim(gate, claims.splice(0));
          this.#copy(gate, copies.splice(0), timeoutSeconds);
        });
      },
    );
  }

  /**
   * Holds an RST or an ICMP error. If the packet answers an unreplied flow that only other firewalls have, an entry of that flow is created
   * in this kernel for one second, so that the packet passes. No other kernel changes.
   */
  holdRefusals(queue: ReplyQueue): void {
    const { ports, options } = this.#context;
    const gate = new PacketGate(queue, ports.clock, () => {});
    this.#gates.push(gate);
    gate.listen(
      () => this.#context.deadlineMs,
      (added) => {
        const copies: Choice[] = [];
        const decide: Decide = (held, seen, isComplete) => {
          const isLocal = seen.some(({ node }) => node === options.node);
          if (!isLocal && !isComplete) return false;
          // Two firewalls may have given out the same NAT port. So the entry is created only if all answers show the same unreplied flow.
          const isSure = seen.every(({ flow }) => !isReplied(flow) && sameKey(flow, seen[0]!.flow));
          if (isLocal || seen.length === 0 || !isSure) gate.release([held]);
          else copies.push({ ...seen[0]!, held });
          return true;
        };
        this.#ask(added, decide, () => this.#copy(gate, copies.splice(0), 1));
      },
    );
  }

  /**
   * Holds a bare ACK, with which a server answers a SYN if it still has the tuple's earlier connection. The ACK counts as the first reply
   * if another firewall has passed that SYN. In every other case the ACK is released, and no entry is created or changed for it.
   */
  holdChallenges(queue: ArrivalQueue): void {
    const { ports, options } = this.#context;
    const gate = new PacketGate(queue, ports.clock, () => {});
    this.#gates.push(gate);
    gate.listen(
      () => this.#context.deadlineMs,
      (added) => {
        const claims: Choice[] = [];
        const decide: Decide = (held, seen, isComplete) => {
          const isLocal = seen.some(({ node }) => node === options.node);
          const begun = seen.find(({ flow }) => awaitsAnswer(flow, held.key));
          if (!isLocal && begun !== undefined) claims.push({ ...begun, held });
          else if (isLocal || isComplete) gate.release([held]);
          else return false;
          return true;
        };
        this.#ask(added, decide, () => this.#claim(gate, claims.splice(0)));
      },
    );
  }

  stop(): void {
    for (const gate of this.#gates) gate.stop();
  }

  /**
   * Whether a held SYN-ACK for an established flow may be of the tuple's next connection. That happens if the close passed a firewall that
   * has not reported it yet. No kernel can tell this from a retransmitted SYN-ACK. So the flow gets a new generation, and a late report of
   * the old connection's close does not end it.
   */
  #mayReopen(packet: FlowKeyFields, flow: FlowFields): boolean {
    if (!isOpenTcp(flow) || sameKey(flow, packet)) return false;
    return this.#context.records.find(this.#probe.set(flow)) === undefined;
  }

  get #firewalls(): readonly string[] {
    return [this.#context.options.node, ...this.#context.settings.peers];
  }

  #ask(tuples: readonly Held[], decide: Decide, flush: () => void): void {
    const { options, ports, deadlineMs } = this.#context;
    for (let start = 0; start < tuples.length; start += recordsMax) {
      const page = tuples.slice(start, start + recordsMax);
      const open = new Map(page.map((held) => [held.name, { held, seen: [] as Sighting[] }]));
      const awaited = new Set(this.#firewalls);
      let answers = 0;
      const sightingsOf = (key: FlowFields): Sighting[] =>
        open.get(this.#probe.set(key).text())?.seen ?? [];
      // After the deadline, a tuple for which some firewall has returned an entry is decided without the missing answers.
      const check = (isLate: boolean): void => {
        for (const { held, seen } of open.values()) {
          const isComplete = awaited.size === 0 || (isLate && seen.length > 0);
          if (held.isDecided || decide(held, seen, isComplete, answers)) open.delete(held.name);
        }
        if (open.size === 0) cancel();
        flush();
      };
      const cancel = ports.clock.setTimer(deadlineMs, () => check(true));
      for (const { key } of page) this.#writer.addKey(key);
      this.#peers.request([...awaited], MessageKind.ask, 0, this.#writer, (node, answer) => {
        awaited.delete(node);
        if (answer !== null) answers += 1;
        const isInSync = ((answer?.flags ?? 0) & MessageFlag.inSync) !== 0;
        for (const reader = answer && this.#reader.reset(answer.body); reader?.next(); ) {
          const flow = copyOfFlow(reader.flow);
          if (!isInjectable(flow)) continue;
          for (const key of [flow, replyKeyOf(flow)])
            sightingsOf(key).push({ node, isInSync, flow });
        }
        if (!awaited.has(options.node)) check(false);
      });
    }
  }

  /**
   * Sends each flow to all firewalls as a claim: the flow in the state that it has after the held reply, with a new generation. The reply
   * is held until this kernel and the firewall that saw the SYN have written the claim, because the client's ACK is invalid in SYN_SENT.
   * With SNAT the reply is held until all firewalls have answered, because any of them may have given out the same port.
   */
  #claim(gate: PacketGate, claims: readonly Choice[]): void {
    if (claims.length === 0) return;
    const { generations, records, options, feed, deadlineMs } = this.#context;
    const awaited = new Set(this.#firewalls);
    for (const { flow, node, isUnwatched, isHalfClosed } of claims) {
      const replied = afterReply(flow);
      const known = records.find(this.#probe.set(flow));
      if (isUnwatched && (isHalfClosed || known !== undefined)) establish(replied);
      this.#writer.add(replied, generations.next(known?.generation));
      if (node !== options.node) feed.counts.asymmetricFetched += 1;
      // The claim marks the entry as replied, so the reply itself will cause no event. The main thread gets this substitute event instead.
      feed.add(DataEvent.update, replied, withheld);
    }
    this.#peers.request(
      [...awaited],
      MessageKind.state,
      MessageFlag.claim,
      this.#writer,
      (from, answer) => {
        awaited.delete(from);
        for (const [at, { held, node, flow }] of claims.entries()) {
          if (answer?.body[at] === WriteResult.clashed) this.#block(gate, held);
          // Another flow has the reply tuple in this kernel, which would deliver the packet to the wrong client.
          else if (from === options.node && answer?.body[at] === WriteResult.replyInUse)
            gate.drop([held]);
          else if (awaited.has(node ?? '') || awaited.has(options.node)) continue;
          else if (awaited.size > 0 && (node === null || flow.status & ConntrackStatus.sourceNat))
            gate.limit([held], deadlineMs);
          else gate.release([held]);
        }
      },
    );
  }

  /**
   * Creates short-lived entries of the flows in this kernel only, and then releases their packets. A flow that lasts arrives later by the
   * log.
   */
  #copy(gate: PacketGate, copies: readonly Choice[], seconds: number): void {
    if (copies.length === 0) return;
    for (const { flow } of copies) this.#writer.add(withTimeout(flow, seconds), Reason.copy);
    this.#write(this.#writer.take(), () => gate.release(copies.map(({ held }) => held)));
  }

  #block(gate: PacketGate, held: Held): void {
    const { feed, clashed } = this.#context;
    if (!held.isDecided) feed.counts.clashes += 1;
    feed.expedite();
    gate.drop([held]);
    clashed.add(held.name, null);
  }
}

/**
 * Chooses the flow that a held packet belongs to. An unreplied entry that packets have made is taken at once, because only its firewall is
 * sure to have the tuple's newest connection. Other entries count only when all firewalls have answered.
 */
function choose(
  packet: FlowKeyFields,
  seen: readonly Sighting[],
  isComplete: boolean,
  isUnwatched: boolean,
): Sighting | undefined {
  const begun = seen.find(({ flow }) => isBegunHere(flow));
  if (begun !== undefined || !isComplete) return begun;
  const open = seen.filter(({ flow }) => !isClosingTcp(flow));
  const unreplied = open.find(({ flow }) => !isReplied(flow));
  // A kernel ignores a SYN for a closing entry that has not reached TIME_WAIT, and restarts the entry only if it sees the SYN-ACK too. So a
  // closing entry may be the only trace of a new handshake.
  const closing = seen.find(({ flow }) => isClosingTcp(flow) && !sameKey(flow, packet));
  if (unreplied || !closing || open.some(({ flow }) => !sameKey(flow, closing.flow)))
    return unreplied ?? open[0];
  const flow = reopened(closing.flow, timeoutSeconds);
  return { ...closing, node: null, flow, isUnwatched, isHalfClosed: !isClosedTcp(closing.flow) };
}

/**
 * Whether this kernel has an open flow with the chosen flow's NAT port. A firewall that is not in sync may give out such a port. If the
 * chosen flow's firewall is in sync, it had the local flow too, and the port was free because that flow has just expired. That is no
 * conflict.
 */
function hasLiveRival({ flow, isInSync }: Sighting, local: FlowFields | undefined): boolean {
  return !isInSync && local !== undefined && !isClosingTcp(local) && !sameKey(local, flow);
}

/** Whether the entry is of a SYN to which the packet may be the answer. */
function awaitsAnswer(entry: FlowFields, packet: FlowKeyFields): boolean {
  return entry.tcpState === TcpState.synSent && isBegunHere(entry) && !sameKey(entry, packet);
}
