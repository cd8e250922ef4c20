import { constants } from 'node:os';
import { AF_INET, NFPROTO_INET, OWN_TABLE } from '../constants.ts';
import { NetlinkError } from '../errors.ts';
import { LoopbackSocket } from '../socket/loopback-socket.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import { withNamespace } from '../socket/namespace.ts';
import { NETLINK_NETFILTER, NLM_F_CREATE } from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { firstRefusal } from '../socket/nfnetlink.ts';
import { arrivalChains, arrivalSets } from './arrival-ruleset.ts';
import * as nft from './nft-expressions.ts';
import { Message, transact, writeRequest } from './nft-transaction.ts';
import {
  aliveSet,
  KeyType,
  type NftChain,
  type NftSet,
  type QueueSelector,
  queueChains,
  queueSets,
} from './queue-ruleset.ts';
import { TableCheck } from './table-check.ts';

// linux/netlink.h and linux/netfilter/nf_tables.h.
const NLM_F_APPEND = 0x800;
const NF_ACCEPT = 1;
const NFTA_RULE_EXPRESSIONS = 4;
const NFTA_RULE_USERDATA = 7;
/** User data of each rule: type, length and value. nft does not list this type, so a rule from a saved ruleset lacks it. */
const STAMP = Buffer.from('\x7f\x09raftwalld');
const NFTA_SET_ID = 10;
const NFTA_SET_TIMEOUT = 11;
const NFTA_SET_USERDATA = 13;
/** NFT_SET_TIMEOUT and NFT_SET_EVAL. */
const SET_FLAGS = 0x30;
/** `typeof ct id`. Without it, nft lists the set in a form that it cannot read back. */
const TYPEOF_CT_ID = ['0314', '00040c000000', '010c', '000417000000', '0104ffffffff'].join('');
/** The key's byte order. Without it, nft 1.1 aborts when it loads a rule that uses the installed set. */
const [HOST_ORDER, NETWORK_ORDER] = ['000401000000', '000402000000'];
/** By key type. */
const SET_USER_DATA: ReadonlyMap<number, Buffer> = new Map([
  [KeyType.mark, Buffer.from(HOST_ORDER, 'hex')],
  [KeyType.flowId, Buffer.from(NETWORK_ORDER + TYPEOF_CT_ID, 'hex')],
]);
const SEND_BUFFER_BYTES = 256 * 1024;

export interface QueueRulesOptions {
  readonly namespace?: string | undefined;
  readonly queueNumber: number;
  readonly selectors: readonly QueueSelector[];
  /** Whether the packets that may be first replies are also queued before conntrack. */
  readonly holdsArrivals?: boolean;
}

/**
 * The nftables table that sends first replies to a `PacketQueue`. Its rules act only for `QueueRules.leaseMs` after a heartbeat, so
 * traffic goes on when this process hangs. A heartbeat is a loopback datagram: a transaction would interrupt other programs' dumps.
 */
export class QueueRules {
  static readonly leaseMs: number = aliveSet.timeoutMs;
  #options: QueueRulesOptions;
  readonly #socket: NetlinkSocket;
  readonly #heartbeat: LoopbackSocket;
  readonly #check: TableCheck;
  readonly #writer = new MessageWriter();
  /** All that it has added. Other selectors may leave some of them empty. */
  readonly #chains = new Set<string>();
  #ruleCount = 0;
  #hasStatement = true;

  /** @throws {NetlinkError} If there is no netlink socket, or the loopback interface is down. */
  constructor(options: QueueRulesOptions) {
    const { namespace } = options;
    this.#options = options;
    this.#heartbeat = withNamespace(namespace, () => new LoopbackSocket(AF_INET));
    try {
      this.#heartbeat.connect(this.#heartbeat.port);
      const sendBufferBytes = SEND_BUFFER_BYTES;
      this.#socket = new NetlinkSocket({ protocol: NETLINK_NETFILTER, namespace, sendBufferBytes });
      this.#check = new TableCheck(OWN_TABLE, [NFPROTO_INET], namespace);
    } catch (error) {
      this.#heartbeat.close();
      throw error;
    }
  }

  /**
   * Replaces the table in one transaction. If it existed, the kernel drops the packets in all queues.
   * One call at a time, of this or any other method.
   *
   * @returns whether it uses nftables' own `queue` statement, and not the xtables target
   * @throws {NetlinkError} If the kernel refuses it; ENOENT means that it lacks a feature.
   */
  async install(): Promise<boolean> {
    this.#hasStatement = true;
    let errno = await this.#load('table');
    this.#hasStatement = errno !== constants.errno.ENOENT;
    if (!this.#hasStatement) errno = await this.#load('table');
    if (errno !== 0) throw new NetlinkError(`load the nftables table ${OWN_TABLE}`, errno);
    return this.#hasStatement;
  }

  /**
   * Restores the rules after `install`, and sends a heartbeat. It keeps the chains and sets if it can, so no queued packet is dropped.
   *
   * @returns whether the rules act
   * @throws {NetlinkError} As `install`.
   */
  async repair(): Promise<boolean> {
    if ((await this.#load('rules')) === 0 && this.renew()) return true;
    await this.install();
    return this.renew();
  }

  /** Queues other flows from now on. Otherwise as `repair`. */
  select(selectors: readonly QueueSelector[]): Promise<boolean> {
    this.#options = { ...this.#options, selectors };
    return this.repair();
  }

  /** Sends a heartbeat. @returns whether the rules act; if not, they have to be repaired */
  renew(): boolean {
    // The heartbeat's own rule drops it.
    const isDropped = !this.#heartbeat.send();
    this.#heartbeat.drain();
    this.#writer.clear();
    const key = [[nft.hostU32(0)]];
    this.#add(Message.getElements, [OWN_TABLE, aliveSet.name, [key]], 0);
    this.#socket.send(this.#writer.bytes, this.#writer.length);
    // The heartbeat passes only one chain.
    return firstRefusal(this.#socket) === 0 && isDropped && this.#check.has(this.#ruleCount, STAMP);
  }

  /** The kernel drops the packets that are still queued. */
  async remove(): Promise<void> {
    await this.#transact(() => this.#add(Message.deleteTable, [OWN_TABLE], 0));
  }

  close(): void {
    this.#heartbeat.close();
    this.#socket.close();
    this.#check.close();
  }

  #load(replaced: 'table' | 'rules'): Promise<number> {
    const { selectors, holdsArrivals, queueNumber } = this.#options;
    const queue = this.#hasStatement ? nft.queue(queueNumber) : nft.queueTarget(queueNumber);
    const sets = [...queueSets(selectors), ...(holdsArrivals ? arrivalSets : [])];
    const chains = [
      ...queueChains(selectors, this.#heartbeat.port, queue),
      ...(holdsArrivals ? arrivalChains(queue) : []),
    ];
    this.#ruleCount = chains.reduce((sum, { rules }) => sum + rules.length, 0);
    return this.#transact(() => {
      // Deleting a table that does not exist would fail the transaction.
      this.#add(Message.newTable, [OWN_TABLE]);
      if (replaced === 'table') {
        this.#add(Message.deleteTable, [OWN_TABLE], 0);
        this.#add(Message.newTable, [OWN_TABLE]);
        this.#chains.clear();
      }
      for (const [id, set] of sets.entries()) this.#addSet(set, id);
      for (const { name, hook } of chains) {
        this.#add(Message.newChain, [OWN_TABLE, null, name, hook, hook && NF_ACCEPT]);
        this.#chains.add(name);
      }
      for (const name of this.#chains) this.#add(Message.deleteRules, [OWN_TABLE, name], 0);
      for (const chain of chains) this.#addRules(chain);
    });
  }

  #transact(write: () => void): Promise<number> {
    return transact(this.#socket, this.#writer, write);
  }

  #addSet({ name, keyType, keyBytes, size, timeoutMs }: NftSet, id: number): void {
    const writer = this.#writer;
    this.#add(Message.newSet, [
      OWN_TABLE,
      name,
      SET_FLAGS,
      keyType,
      keyBytes,
      null,
      null,
      null,
      [size],
    ]);
    writer.attributeU32(NFTA_SET_ID, id);
    writer.attributeU64(NFTA_SET_TIMEOUT, 0, timeoutMs);
    const userData = SET_USER_DATA.get(keyType);
    if (userData) writer.attributeBytes(NFTA_SET_USERDATA, userData, userData.length);
    writer.end();
  }

  #addRules({ name, rules }: NftChain): void {
    const writer = this.#writer;
    for (const rule of rules) {
      this.#add(Message.newRule, [OWN_TABLE, name], NLM_F_CREATE | NLM_F_APPEND);
      const nest = writer.openNest(NFTA_RULE_EXPRESSIONS);
      for (const write of rule) write(writer);
      writer.closeNest(nest);
      writer.attributeBytes(NFTA_RULE_USERDATA, STAMP, STAMP.length);
      writer.end();
    }
  }

  #add(message: number, attributes: nft.Attributes, flags: number = NLM_F_CREATE): void {
    writeRequest(this.#writer, message, attributes, flags);
  }
}
