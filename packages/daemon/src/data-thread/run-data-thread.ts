import { performance } from 'node:perf_hooks';
import { parentPort, workerData } from 'node:worker_threads';
import type { ArrivalQueue, Clock, ReplyQueue } from '@raftwall/replicator';
import { nameThread } from '../runtime/process-name.ts';
import { Inbox } from './inbox.ts';
import { PeerLinks } from './peer-links.ts';
import { ThreadKernel } from './thread-kernel.ts';
import type { FromThread, Request, ThreadData, ToThread } from './thread-messages.ts';
import { ThreadQueue } from './thread-queue.ts';
import { trimViews } from './trim-views.ts';

/** The I/O of the data thread. */
export interface EnginePorts<Out> {
  readonly kernel: ThreadKernel;
  /** It shows the same time as the main thread's. */
  readonly clock: Required<Clock>;
  readonly wallClockMs: () => number;
  readonly replyQueue: ReplyQueue | null;
  readonly arrivalQueue: ArrivalQueue | null;
  readonly refusalQueue: ReplyQueue | null;
  readonly challengeQueue: ArrivalQueue | null;
  /** See `PeerLinks.send`. */
  readonly sendToPeer: (to: string, bytes: Uint8Array) => boolean;
  /** Sends a structured clone to the main thread. */
  readonly post: (message: Out) => void;
}

/** The logic of the data thread. An exception or an unhandled rejection ends the thread. */
export interface Engine<In> {
  onMessage(message: In): void;
  onPeerMessage(from: string, bytes: Uint8Array): void;
}

const clock: Required<Clock> = {
  nowMs: () => performance.now(),
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
  defer: (callback) => void setImmediate(callback),
};

/** The body of the script that a `DataThread` starts. */
export function runDataThread<In, Out>(makeEngine: (ports: EnginePorts<Out>) => Engine<In>): void {
  const options = workerData as ThreadData;
  process.on('exit', () => {
    Atomics.store(options.closed, 0, 1);
    Atomics.notify(options.closed, 0);
  });
  nameThread('raftwall-data');
  const kernel = new ThreadKernel(options.kernel, {
    onFailure,
    onListening: (eventBufferBytes) => post({ kind: 'listening', eventBufferBytes }),
  });
  // Node.js closes only its own sockets with the thread.
  process.prependListener('exit', () => void kernel.close());
  const links = new PeerLinks({
    onMessage: (from, bytes) => engine.onPeerMessage(from, bytes),
    onChange: (peers) => post({ kind: 'linked', peers }),
  });
  const queue = new ThreadQueue();
  process.prependListener('exit', () => queue.close());
  const ports: EnginePorts<Out> = {
    kernel,
    clock,
    wallClockMs: Date.now,
    replyQueue: queue.portOf('reply'),
    arrivalQueue: options.holdsArrivals ? queue.portOf('arrival') : null,
    refusalQueue: options.holdsArrivals ? queue.portOf('refusal') : null,
    challengeQueue: options.holdsArrivals ? queue.portOf('challenge') : null,
    sendToPeer: (to, bytes) => links.send(to, bytes),
    post: (message) => post({ kind: 'engine', message: trimViews(message) }),
  };
  const engine = makeEngine(ports);
  const serve = async (request: Request): Promise<void> => {
    if (request.kind === 'accept') links.accept(request.fd);
    else if (request.kind === 'queue')
      post({ kind: 'queue', number: queue.open(options.kernel.namespace, onFailure) });
    else if (request.kind === 'filter') await kernel.setEventFilter(request.filter);
  };
  const inbox = new Inbox((it: ToThread) => {
    if (it.kind === 'engine') engine.onMessage(it.message as In);
    else if (it.kind === 'links') links.update(it.state);
    else if (it.kind === 'request') {
      const done = (error: Error | null): void =>
        post({ kind: 'done', id: it.id, error, fields: { ...error } });
      serve(it.request).then(() => done(null), done);
    } else {
      // In a worker this ends only the thread.
      setImmediate(() => process.exit());
    }
  });
  parentPort!.on('message', (it: ToThread) => inbox.add(it));
}

function post(message: FromThread): void {
  parentPort!.postMessage(message);
}

/** Throws where the engine cannot catch it. */
function onFailure(error: Error): void {
  process.nextTick(() => {
    throw error;
  });
}
