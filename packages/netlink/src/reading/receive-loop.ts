import { constants } from 'node:os';
import { NetlinkError } from '../errors.ts';
import { lastErrno, libc } from '../socket/libc.ts';
import { MSG_DONTWAIT } from '../socket/netlink-socket.ts';
import type { DatagramRing } from './datagram-ring.ts';

const MSG_WAITFORONE = 0x10000;
/** Most datagrams of one system call. */
export const RECEIVE_MAX = 1024;
const WAIT_MS = 100;

/** Errors of recvmmsg that are no failure: nothing in time, a signal, lost events. */
const { EAGAIN, EINTR, ENOBUFS } = constants.errno;

/**
 * Receives once into the ring: waits for the first datagram up to the socket's receive timeout, takes what else is there.
 * The datagrams are not published yet.
 *
 * @param wake Called when the reader sleeps and has to be told of an overrun.
 * @returns How many there are; 0 after a timeout, an overrun, or while the ring is full.
 * @throws {NetlinkError} If receiving fails for good.
 */
export function receiveInto(fd: number, ring: DatagramRing, wake: () => void): number {
  const room = ring.writableSlots();
  if (room === 0) {
    ring.waitForRoom(WAIT_MS);
    return 0;
  }
  const count = libc.recvmmsg(
    fd,
    ring.writeAddress(),
    Math.min(room, RECEIVE_MAX),
    // A loss ends when the queue is empty, and that is reported at once.
    ring.isLosing ? MSG_DONTWAIT : MSG_WAITFORONE,
    0,
  );
  if (count >= 0) return count;
  const errno = lastErrno();
  if (errno === ENOBUFS) {
    if (ring.reportOverrun()) wake();
  } else if (errno === EAGAIN) {
    if (ring.endLoss()) wake();
  } else if (errno !== EINTR) {
    throw new NetlinkError('recvmmsg', errno);
  }
  return 0;
}

/**
 * Receives without waiting, and opens the datagrams for reading on this thread. They replace the previous ones.
 *
 * @returns How many there are; 0 only if the socket is empty.
 * @throws {NetlinkError} If receiving fails permanently.
 */
export function receiveNow(fd: number, ring: DatagramRing): number {
  for (;;) {
    const count = libc.recvmmsg(fd, ring.writeAddress(), ring.shape.slots, MSG_DONTWAIT, 0);
    if (count >= 0) {
      ring.openReceived(count);
      return count;
    }
    const errno = lastErrno();
    if (errno === EAGAIN) {
      ring.endLoss();
      return 0;
    }
    if (errno === ENOBUFS) ring.reportOverrun();
    else if (errno !== EINTR) throw new NetlinkError('recvmmsg', errno);
  }
}
