import { type FlowFields, FlowRecord, OperationReader } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol, TcpState } from '@raftwall/netlink/constants';
import { Alarm } from '../../base/tasks.ts';
import { isClosingTcp } from '../../replication/flows/flow-progress.ts';
import type { FlowEvent, FlowQuery } from '../../views/admin-port.ts';
import { compileQuery, viewFlow } from '../../views/flow-view.ts';
import { Owners } from './owners.ts';
import type { TableNode } from './table-node.ts';

/** A commit has the changes of a second. A watcher gets them in pages, so that its reader can keep up. */
const eventsMax = 10_000;
const [pageEvents, pageMs] = [250, 25];

type Listener = (events: readonly FlowEvent[]) => void;

/** One who watches, and the events that wait for it. */
interface Watcher {
  readonly matches: (flow: FlowFields) => boolean;
  readonly listener: Listener;
  events: FlowEvent[];
  missed: number;
}

/**
 * Tells people of flows that come, change and go. Told of every change, it does nothing while nobody watches; else it reads the row
 * into a record of its own, and makes something only of flows that a watcher has asked for.
 */
export class FlowFeed {
  readonly #node: TableNode;
  readonly #alarm: Alarm;
  readonly #watchers = new Set<Watcher>();
  readonly #flow = new FlowRecord();
  readonly #established = new FlowRecord();
  /** The rows that the watchers have last seen in a TCP handshake. */
  readonly #openingSlots = new Set<number>();
  /** Of this turn of the loop; null before the first change in it that somebody wants. */
  #owners: Owners | null = null;

  constructor(node: TableNode) {
    this.#node = node;
    this.#alarm = new Alarm(node.dependencies.clock, () => this.#flush());
  }

  /**
   * Calls back with pages of the changes of flows that match.
   *
   * @returns the way to stop.
   * @throws {AddressFormatError} If an address of the query is none.
   */
  watch(query: FlowQuery, listener: Listener): () => void {
    const watcher = { matches: compileQuery(query), listener, events: [], missed: 0 };
    this.#watchers.add(watcher);
    return () => {
      this.#watchers.delete(watcher);
      if (this.#watchers.size === 0) this.#openingSlots.clear();
    };
  }

  /** A row has come or was changed. */
  noteChanged(slot: number, change: 'created' | 'replaced' | 'updated'): void {
    if (this.#watchers.size === 0) return;
    this.#node.dependencies.table.read(slot, this.#flow);
    const wasOpening = this.#openingSlots.delete(slot);
    if (isOpeningTcp(this.#flow)) this.#openingSlots.add(slot);
    if (change !== 'updated') this.#noteSinceHandshake('new', this.#flow);
    else if (wasOpening) this.#noteSinceHandshake('update', this.#flow);
    else this.#note('update', this.#flow);
  }

  /** A row is about to go. */
  noteRemoved(flow: FlowFields): void {
    if (this.#watchers.size > 0) this.#note('destroy', flow);
  }

  /** These connections have begun and ended without a row. */
  noteClosed(creates: Uint8Array): void {
    if (this.#watchers.size === 0) return;
    for (const reader = new OperationReader(creates); reader.next(); ) {
      this.#noteSinceHandshake('new', reader.fields);
      this.#note('destroy', reader.fields);
    }
  }

  /** The table was replaced by a snapshot: what changed by that is not told flow by flow. */
  noteRestored(): void {
    this.#openingSlots.clear();
    const gap = { kind: 'gap', atMs: Date.now(), missed: null } as const;
    for (const { listener, events } of this.#watchers) listener([...events.splice(0), gap]);
  }

  /** A commit has only the last state. The kernel sets ASSURED when the handshake ends, so such a connection was ESTABLISHED before it closed. */
  #noteSinceHandshake(kind: 'new' | 'update', flow: FlowFields): void {
    if (!isClosingTcp(flow) || (flow.status & ConntrackStatus.assured) === 0) {
      this.#note(kind, flow);
      return;
    }
    this.#established.copyFrom(flow);
    this.#established.tcpState = TcpState.established;
    this.#note(kind, this.#established);
    this.#note('update', flow);
  }

  #note(kind: 'new' | 'update' | 'destroy', flow: FlowFields): void {
    let event: FlowEvent | undefined;
    for (const watcher of this.#watchers) {
      if (!watcher.matches(flow)) continue;
      if (watcher.events.length >= eventsMax) watcher.missed += 1;
      else {
        event ??= { kind, atMs: Date.now(), flow: this.#view(flow) };
        watcher.events.push(event);
      }
    }
  }

  #view(flow: FlowFields) {
    if (this.#owners === null) {
      this.#owners = new Owners(this.#node);
      setImmediate(() => this.#flush());
    }
    return viewFlow(flow, this.#owners.of(flow));
  }

  #flush(): void {
    this.#owners = null;
    for (const watcher of this.#watchers) {
      const { events, missed } = watcher;
      if (missed > 0) events.push({ kind: 'gap', atMs: Date.now(), missed });
      watcher.missed = 0;
      if (events.length > 0) watcher.listener(events.splice(0, pageEvents));
      if (events.length > 0) this.#alarm.set(this.#node.dependencies.clock.nowMs() + pageMs);
    }
  }
}

function isOpeningTcp({ protocol, tcpState }: FlowFields): boolean {
  return protocol === Protocol.tcp && tcpState < TcpState.established;
}
