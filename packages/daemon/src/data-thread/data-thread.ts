import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { duplicateDescriptor, NetlinkError } from '@raftwall/netlink';
import type { SideChannel, SideChannelState } from 'raft-ts';
import type { EventFilter } from './kernel-options.ts';
import { linkMarker } from './link-frames.ts';
import type {
  FromThread,
  Request,
  ThreadData,
  ThreadOptions,
  ToThread,
} from './thread-messages.ts';
import { trimViews } from './trim-views.ts';

/** Connections are refused while so many requests wait for the thread. */
const requestsMax = 64;
const sliceMs = 3;
const stopMsMax = 2_000;
/** The thread may be waiting for ctnetlink's lock, which a flush holds for seconds. */
const exitMsMax = 5_000;

interface DataThreadDependencies {
  /** The thread has exited between `start` and `stop`. */
  readonly onFailure: (error: Error) => void;
  /** The engine listens to events, with a buffer of this size. */
  readonly onListening?: (eventBufferBytes: number) => void;
}

/** The main thread's handle of the data thread. `In` goes to the engine and `Out` comes from it, each in order. */
export class DataThread<In, Out> {
  /** For the `TcpTransport`, whose peers and credentials the links follow. */
  readonly sideChannel: SideChannel = {
    marker: linkMarker,
    onConnection: (socket) => this.#handOver(socket),
    onChange: (state) => {
      this.#transport = state;
      this.#updateLinks();
    },
  };
  readonly #dependencies: DataThreadDependencies;
  readonly #worker: Worker;
  readonly #closed = new Int32Array(new SharedArrayBuffer(4));
  readonly #exited: Promise<void>;
  readonly #requests = new Map<number, (error: Error | null) => void>();
  readonly #unread: Out[] = [];
  #listener: ((message: Out) => void) | null = null;
  #nextRequest = 0;
  #stage: 'starting' | 'running' | 'stopped' = 'starting';
  #error: Error | null = null;
  #transport: SideChannelState | null = null;
  #peers: ReadonlySet<string> = new Set();
  #linkedPeers: readonly string[] = [];
  #queueNumber: number | null = null;
  #eventBufferBytes: number;

  private constructor(script: URL, options: ThreadOptions, dependencies: DataThreadDependencies) {
    this.#dependencies = dependencies;
    this.#eventBufferBytes = options.kernel.eventBufferBytes;
    const workerData: ThreadData = { ...options, closed: this.#closed };
    this.#worker = new Worker(script, { workerData, execArgv: [] });
    process.on('exit', this.#onProcessExit);
    this.#worker.on('message', (message: FromThread) => this.#onMessage(message));
    this.#worker.on('error', (error) => {
      this.#error ??= restored(error);
    });
    this.#exited = new Promise<number>((resolve) => this.#worker.once('exit', resolve)).then(
      (code) => this.#onExit(code),
    );
  }

  /**
   * @param script A module that calls `runDataThread`.
   * @throws {Error} The thread's error, if it could not open its sockets or make its engine.
   */
  static async start<In, Out>(
    script: URL,
    options: ThreadOptions,
    dependencies: DataThreadDependencies,
  ): Promise<DataThread<In, Out>> {
    const thread = new DataThread<In, Out>(script, options, dependencies);
    await thread.ping();
    if (thread.#stage === 'stopped') throw thread.#error;
    thread.#stage = 'running';
    return thread;
  }

  /** Binds an NFQUEUE, unless one is bound. @returns its number @throws {NetlinkError} */
  async openQueue(): Promise<number> {
    await this.#request({ kind: 'queue' });
    return this.#queueNumber!;
  }

  /** The size that the kernel granted; the configured one until the engine listens. */
  get eventBufferBytes(): number {
    return this.#eventBufferBytes;
  }

  /** The peers whose links are up. */
  get linkedPeers(): readonly string[] {
    return this.#linkedPeers;
  }

  /** Sends a structured clone to the engine. */
  post(message: In): void {
    this.#send({ kind: 'engine', message: trimViews(message) });
  }

  /** The one listener. It gets the earlier messages first. */
  listen(listener: (message: Out) => void): void {
    this.#listener = listener;
    this.#deliver();
  }

  /** Node.js would deliver a whole backlog in one turn, while Raft's heartbeats wait. */
  readonly #deliver = (): void => {
    if (this.#listener === null) return;
    const endMs = performance.now() + sliceMs;
    while (this.#unread.length > 0 && performance.now() < endMs)
      this.#listener(this.#unread.shift()!);
    if (this.#unread.length > 0) setImmediate(this.#deliver);
  };

  /** The firewalls that have a data thread. No other member is dialled or accepted. */
  setPeers(ids: Iterable<string>): void {
    const peers = new Set(ids);
    if (peers.size === this.#peers.size && [...peers].every((id) => this.#peers.has(id))) return;
    this.#peers = peers;
    this.#updateLinks();
  }

  setEventFilter({ protocols, ignorePrefixes, zones, pace = {} }: EventFilter): Promise<void> {
    return this.#request({ kind: 'filter', filter: { protocols, ignorePrefixes, zones, pace } });
  }

  /** Resolves when the thread has handled all earlier messages. Rejects if it has stopped. */
  ping(): Promise<void> {
    return this.#request({ kind: 'ping' });
  }

  /** Waits for two seconds at most. A thread that hangs exits when it runs again. */
  async stop(): Promise<void> {
    this.#send({ kind: 'stop' });
    this.#stage = 'stopped';
    await Promise.race([this.#exited, delay(stopMsMax, null, { ref: false })]);
    this.#worker.unref();
  }

  /** The thread must exit by itself: koffi aborts the process if a watched socket is readable in a terminated worker. */
  readonly #onProcessExit = (): void => {
    this.#send({ kind: 'stop' });
    Atomics.wait(this.#closed, 0, 0, exitMsMax);
  };

  #send(message: ToThread): void {
    if (this.#stage !== 'stopped') this.#worker.postMessage(message);
  }

  #request(request: Request): Promise<void> {
    if (this.#stage === 'stopped') return Promise.reject(new Error('the data thread has stopped'));
    return new Promise((resolve, reject) => {
      const id = this.#nextRequest++;
      this.#requests.set(id, (error) => (error === null ? resolve() : reject(error)));
      this.#send({ kind: 'request', id, request });
    });
  }

  #updateLinks(): void {
    if (this.#transport === null) return;
    const peers = this.#transport.peers.filter(({ id }) => this.#peers.has(id));
    this.#send({ kind: 'links', state: { ...this.#transport, peers } });
  }

  /** After any failure, such as a lack of descriptors, the peer dials again. */
  #handOver(socket: Socket): void {
    try {
      if (this.#stage !== 'running' || this.#requests.size >= requestsMax) return;
      this.#request({ kind: 'accept', fd: duplicateDescriptor(socket) }).catch(() => undefined);
    } catch (error) {
      if (!(error instanceof NetlinkError)) throw error;
    } finally {
      socket.destroy();
    }
  }

  #onMessage(it: FromThread): void {
    if (it.kind === 'engine') {
      if (this.#unread.push(it.message as Out) === 1) setImmediate(this.#deliver);
    } else if (it.kind === 'linked') this.#linkedPeers = it.peers;
    else if (it.kind === 'queue') this.#queueNumber = it.number;
    else if (it.kind === 'listening') {
      this.#eventBufferBytes = it.eventBufferBytes;
      this.#dependencies.onListening?.(it.eventBufferBytes);
    } else {
      this.#requests.get(it.id)?.(it.error && restored(Object.assign(it.error, it.fields)));
      this.#requests.delete(it.id);
    }
  }

  #onExit(code: number): void {
    process.off('exit', this.#onProcessExit);
    const wasRunning = this.#stage === 'running';
    this.#stage = 'stopped';
    this.#linkedPeers = [];
    this.#error ??= new Error(`the data thread exited with code ${code}`);
    for (const settle of this.#requests.values()) settle(this.#error);
    this.#requests.clear();
    if (wasRunning) this.#dependencies.onFailure(this.#error);
  }
}

/** An error from another thread keeps its fields, but loses its class. */
function restored(error: unknown): Error {
  if (!(error instanceof Error)) return new Error(String(error));
  if (error.name !== 'NetlinkError') return error;
  const { operation, errno } = error as NetlinkError;
  return new NetlinkError(operation, errno, { cause: error });
}
