import { parentPort, workerData } from 'node:worker_threads';
import { type Pace, pauseMs } from '../pace.ts';
import type { ReadingThreadData } from './datagram-reader.ts';
import { DatagramRing } from './datagram-ring.ts';
import { RECEIVE_MAX, receiveInto } from './receive-loop.ts';

/** What a reader worker is started with. */
export interface ReaderWorkerData extends ReadingThreadData {
  readonly pace: Pace;
}

const data = workerData as ReaderWorkerData;
const ring = new DatagramRing(data.ring);
const wake = (): void => parentPort?.postMessage(null);

ring.prepareWriter();
let last = performance.now();
while (!ring.stopped) {
  const room = Math.min(ring.writableSlots(), RECEIVE_MAX);
  const count = receiveInto(data.fd, ring, wake);
  if (count === 0 || ring.stopped) continue;
  if (ring.publish(count)) wake();
  const now = performance.now();
  const elapsedMs = now - last;
  last = now;
  // All that it had room for: this thread was late or is at the ring's end, and more is waiting.
  if (count >= room) continue;
  if (ring.endLoss()) wake();
  // Behind the events: the first one after a silence is not delayed.
  const isHurried = ring.takeHurriedPause();
  ring.pause(isHurried ? data.pace.paceMsMin : pauseMs(data.pace, count, elapsedMs));
}
