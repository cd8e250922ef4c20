import type { NetlinkSocket } from '../socket/netlink-socket.ts';
import { ReadWatch } from '../socket/read-watch.ts';
import { DatagramRing } from './datagram-ring.ts';
import { receiveNow } from './receive-loop.ts';

/** One queued datagram is enough, and the kernel drops those that do not fit. */
export const WAKE_UP_BUFFER_BYTES = 4_096;
/** More than that buffer holds. */
const SLOTS = 16;
const SLOT_BYTES = 1_024;

/** A second socket for the same events, whose filter passes only the urgent ones. They wake the reader of the first socket, and are discarded. */
export class WakeUpSocket {
  readonly #socket: NetlinkSocket;
  readonly #ring = DatagramRing.allocate(SLOTS, SLOT_BYTES);
  readonly #watch: ReadWatch;
  #isClosed = false;

  /** @param onWakeUp Must call `start` or `stop`. */
  constructor(socket: NetlinkSocket, onWakeUp: () => void) {
    this.#socket = socket;
    this.#ring.prepareWriter();
    this.#watch = new ReadWatch(socket.fd, () => {
      if (this.#isClosed) return;
      // In this order, an event that comes in between causes another wake-up.
      receiveNow(socket.fd, this.#ring);
      onWakeUp();
    });
    this.#watch.stop();
  }

  start(): void {
    this.#watch.start();
  }

  stop(): void {
    this.#watch.stop();
  }

  close(): void {
    this.#isClosed = true;
    this.#watch.close();
    this.#socket.close();
  }
}
