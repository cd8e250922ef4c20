import { constants } from 'node:os';
import { NetlinkError } from '../errors.ts';
import { attribute } from '../host/nftables-reader.ts';
import { DatagramReader, IDLE_RECEIVE_TIMEOUT_MS } from '../reading/datagram-reader.ts';
import { LoopReader } from '../reading/loop-reader.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_NETFILTER,
  NFGEN_HEADER_BYTES,
  NLM_F_REQUEST,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { firstRefusal, writeFamilyHeader } from '../socket/nfnetlink.ts';
import { NF_INET_PRE_ROUTING } from './arrival-ruleset.ts';
import { writeAttributes } from './nft-expressions.ts';
import { keyOfReply, type PacketKey, readArrival } from './reply-key.ts';

// linux/netfilter/nfnetlink_queue.h.
const SUBSYSTEM_QUEUE = 3;
const Message = { packet: 0, verdict: 1, config: 2 } as const;
const NFQA_PACKET_HDR = 1;
const HOOK_OFFSET = 6;
const NFQA_VERDICT_HDR = 2;
const NFQA_PAYLOAD = 10;
const BIND = Uint8Array.of(1, 0, 0, 0);
/** The first 256 bytes of each packet. */
const COPY_HEADERS = Uint8Array.of(0, 0, 1, 0, 2);
/** NFQA_CFG_F_FAIL_OPEN and NFQA_CFG_F_GSO. */
const QUEUE_FLAGS = 0b101;
const NF_DROP = 0;
const NF_ACCEPT = 1;

/** The first free one of these is used. */
const QUEUE_NUMBERS = Array.from({ length: 16 }, (_, at) => 7650 + at);
/** Packets beyond this many pass without being queued. */
const PACKETS_MAX = 4096;
const VERDICTS_PER_SEND = 256;
/**
 * A connection causes three or four events, and a turn reads 256 of those. With more packets, a busy thread would begin their deadlines
 * long before it gets to them, and release them unprotected.
 */
const PACKETS_PER_TURN = 64;

export interface QueuedPacket extends PacketKey {
  readonly id: number;
}

interface PacketQueueOptions {
  readonly namespace?: string | undefined;
  /** Reads on the calling thread's event loop, without a thread of its own. */
  readonly inline?: boolean;
}

export interface PacketQueueDependencies {
  /** The kernel holds each packet until `accept` or `drop` names it. */
  readonly onPackets: (packets: QueuedPacket[]) => void;
  readonly onFailure: (error: Error) => void;
}

/** An NFQUEUE that fails open: when it is full, packets pass. `QueueRules` fills it. */
export class PacketQueue {
  readonly number: number;
  readonly #socket: NetlinkSocket;
  readonly #reader: DatagramReader | LoopReader;
  readonly #writer = new MessageWriter();

  /** @throws {NetlinkError} EINVAL if the kernel has no NFQUEUE; EPERM without CAP_NET_ADMIN, or if no queue number is free. */
  constructor(
    { namespace, inline }: PacketQueueOptions,
    { onPackets, onFailure }: PacketQueueDependencies,
  ) {
    this.#socket = new NetlinkSocket({
      ...{ protocol: NETLINK_NETFILTER, namespace, receiveBufferBytes: PACKETS_MAX * 1024 },
      receiveTimeoutMs: IDLE_RECEIVE_TIMEOUT_MS,
    });
    try {
      this.number = this.#bind();
    } catch (error) {
      this.#socket.close();
      throw error;
    }
    const onDatagrams = (): void => onPackets(this.#read());
    const pace = { paceMsMin: 0, paceMsMax: 0, paceMsBusy: 2, paceEvents: 1 };
    // The packets that overran the socket have passed.
    const parts = {
      socket: this.#socket,
      handlers: { onDatagrams, onFailure, onOverrun: () => {} },
    };
    this.#reader = inline
      ? new LoopReader(pace, parts, PACKETS_PER_TURN)
      : new DatagramReader(
          {
            script: new URL('../reading/reader-worker.js', import.meta.url),
            data: { pace },
            ...{ slots: 1024, slotBytes: 1024, batchMax: 256, sliceMs: 3 },
          },
          parts,
        );
  }

  /** Lets packets go on to the next chain, in this order. It is harmless if the kernel has dropped them meanwhile. */
  accept(ids: readonly number[]): void {
    this.#decide(ids, NF_ACCEPT);
  }

  drop(ids: readonly number[]): void {
    this.#decide(ids, NF_DROP);
  }

  /** The kernel drops the packets that are still queued. */
  stop(): Promise<void> {
    return this.#reader.stop();
  }

  #decide(ids: readonly number[], verdict: number): void {
    for (let start = 0; start < ids.length; start += VERDICTS_PER_SEND) {
      for (const id of ids.slice(start, start + VERDICTS_PER_SEND)) {
        this.#begin(Message.verdict, this.number);
        this.#writer.attributeU64(NFQA_VERDICT_HDR, verdict, id);
        this.#writer.end();
      }
      this.#send();
    }
  }

  #bind(): number {
    let errno = 0;
    for (const number of QUEUE_NUMBERS) {
      this.#begin(Message.config, number);
      writeAttributes(this.#writer, [BIND, COPY_HEADERS, PACKETS_MAX, QUEUE_FLAGS, QUEUE_FLAGS]);
      this.#writer.end();
      this.#send();
      errno = firstRefusal(this.#socket);
      if (errno === 0) return number;
      if (errno !== constants.errno.EPERM) break;
    }
    throw new NetlinkError('bind an NFQUEUE', errno);
  }

  #read(): QueuedPacket[] {
    const { source } = this.#reader;
    const packets: QueuedPacket[] = [];
    while (source.nextDatagram()) {
      const { view, offset, end } = source;
      if (view.getUint16(offset + 4, true) !== ((SUBSYSTEM_QUEUE << 8) | Message.packet)) continue;
      const start = offset + MESSAGE_HEADER_BYTES + NFGEN_HEADER_BYTES;
      const body = Buffer.from(view.buffer, view.byteOffset + start, end - start);
      const header = attribute(body, NFQA_PACKET_HDR)!;
      const payload = attribute(body, NFQA_PAYLOAD) ?? Buffer.alloc(0);
      const id = header.readUInt32BE();
      if (header[HOOK_OFFSET] === NF_INET_PRE_ROUTING)
        packets.push({ id, ...readArrival(payload) });
      else packets.push({ id, kind: 'reply', key: keyOfReply(payload) });
    }
    return packets;
  }

  #begin(message: number, queueNumber: number): void {
    this.#writer.begin((SUBSYSTEM_QUEUE << 8) | message, NLM_F_REQUEST, 0);
    writeFamilyHeader(this.#writer, 0, queueNumber);
  }

  #send(): void {
    const { bytes, length } = this.#writer;
    this.#writer.clear();
    this.#socket.send(bytes, length);
  }
}
