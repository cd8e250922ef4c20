import { NetlinkError } from '../errors.ts';
import { ELEMENT_MESSAGES, NFNLGRP_NFTABLES } from '../host/nftables-changes.ts';
import { textAttribute } from '../host/nftables-reader.ts';
import { Message } from '../queue/nft-transaction.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_NETFILTER,
  NFGEN_HEADER_BYTES,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { answersOf } from '../socket/nfnetlink.ts';
import { ReadWatch } from '../socket/read-watch.ts';
import type { Answer } from './set-socket.ts';

/** About 100,000 events. After more, the sets are dumped. */
const receiveBufferBytes = 8 * 1024 * 1024;

/** The attributes that name iptables' match `set` and its target `SET`. */
const ipsetExtensions = ['set', 'SET'].map((name) => Buffer.from(`\x08\0\x01\0${name}\0`));
/** From that attribute, past the revision, to the set's index. The target has a second one. */
const indexOffsets = [[20], [20, 24]];
const pauseMs = 20;

export interface NftEvent extends Answer {
  readonly type: number;
  readonly transaction: number;
  readonly portId: number;
  readonly family: number;
  readonly table: string;
  /** null if the event is not about elements. */
  readonly set: string | null;
}

/** The events of nftables, in whole transactions. */
export class NftSetEvents {
  /** By the index of an ipset: when a transaction of iptables-nft last deleted a rule that uses it, and added none. Only then can it be destroyed. */
  readonly ruleDeletedAtMs = new Map<number, number>();
  /** Of the present transaction, by the same index: whether it has added a rule. */
  readonly #ipsetRules = new Map<number, boolean>();
  readonly #socket = new NetlinkSocket({
    protocol: NETLINK_NETFILTER,
    groups: [NFNLGRP_NFTABLES],
    receiveBufferBytes,
  });
  #events: NftEvent[] = [];
  #transaction = 0;
  /** The start of the present transaction may be lost. */
  #isBroken = false;

  readonly #watch: ReadWatch;

  /** @param onEvents is called when there are some, with a pause between calls */
  constructor(onEvents: () => void) {
    this.#watch = new ReadWatch(this.#socket.fd, () => {
      this.#watch.stop();
      setTimeout(() => this.#watch.start(), pauseMs);
      onEvents();
    });
  }

  /** It does not wait. @returns null if events were lost */
  take(): readonly NftEvent[] | null {
    try {
      if (!this.#read())
        return this.#events.splice(
          0,
          this.#events.findLastIndex((it) => it.transaction < this.#transaction) + 1,
        );
    } catch (error) {
      if (!(error instanceof NetlinkError) || error.errnoName !== 'ENOBUFS') throw error;
      // The kernel drops events until the buffer is empty.
      this.take();
      this.#isBroken = true;
    }
    this.#events = this.#events.filter(
      (it) => !this.#isBroken && it.transaction === this.#transaction,
    );
    return null;
  }

  close(): void {
    this.#watch.close();
    this.#socket.close();
  }

  /** @returns whether a broken transaction has ended */
  #read(): boolean {
    const [nowMs, wasBroken] = [performance.now(), this.#isBroken];
    for (const message of answersOf(this.#socket)) {
      const type = message.readUInt8(4);
      const family = message.readUInt8(MESSAGE_HEADER_BYTES);
      if (type === Message.deleteRules || type === Message.newRule) {
        for (const index of ipsetsOf(message))
          this.#ipsetRules.set(index, this.#ipsetRules.get(index) || type === Message.newRule);
      }
      if (type === Message.newGeneration) {
        for (const [index, isAdded] of this.#ipsetRules)
          if (!isAdded) this.ruleDeletedAtMs.set(index, nowMs);
        this.#ipsetRules.clear();
        this.#transaction += 1;
        this.#isBroken = false;
        continue;
      }
      const body = Buffer.from(message.subarray(MESSAGE_HEADER_BYTES + NFGEN_HEADER_BYTES));
      this.#events.push({
        type,
        body,
        fromMs: nowMs,
        untilMs: nowMs,
        transaction: this.#transaction,
        portId: message.readUInt32LE(12),
        family,
        table: textAttribute(body, 1),
        set: ELEMENT_MESSAGES.includes(type) ? textAttribute(body, 2) : null,
      });
    }
    return wasBroken && !this.#isBroken;
  }
}

/** The indexes of the ipsets that a rule uses. */
function* ipsetsOf(rule: Buffer): Generator<number> {
  for (const [kind, name] of ipsetExtensions.entries()) {
    for (let at = rule.indexOf(name); at >= 0; at = rule.indexOf(name, at + 1)) {
      for (const offset of indexOffsets[kind]!)
        if (at + offset + 2 <= rule.length) yield rule.readUInt16LE(at + offset);
    }
  }
}
