import { constants } from 'node:os';
import { AF_UNIX } from '../constants.ts';
import { NetlinkError } from '../errors.ts';
import { checked, libc } from './libc.ts';

const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;
const MSG_DONTWAIT = 0x40;
const PATH_BYTES_MAX = 108;

/**
 * Sends one datagram to a Unix socket without blocking. Node.js has no such sockets.
 *
 * @param path A file name, or `@NAME` in the abstract namespace.
 * @throws {NetlinkError} If it cannot be sent; EAGAIN if the receiver's queue is full.
 */
export function sendUnixDatagram(path: string, bytes: Uint8Array): void {
  const name = Buffer.from(path.replace(/^@/, '\0'));
  if (name.length > PATH_BYTES_MAX) {
    throw new NetlinkError(`connect ${path}`, constants.errno.ENAMETOOLONG);
  }
  const address = Buffer.concat([Buffer.from([AF_UNIX, 0]), name]);
  const fd = checked('socket', libc.socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  try {
    checked(`connect ${path}`, libc.connect(fd, address, address.length));
    checked(`send to ${path}`, libc.send(fd, bytes, bytes.length, MSG_DONTWAIT));
  } finally {
    libc.close(fd);
  }
}
