import type { Socket } from 'node:net';
import { Protocol } from '../constants.ts';
import { checked, libc } from './libc.ts';

const F_DUPFD_CLOEXEC = 1030;
const TCP_USER_TIMEOUT = 18;
/** libuv never closes the three standard descriptors. */
const FD_MIN = 3;

/** A second descriptor of an open connection, for `new Socket({ fd })` in another thread. @throws {NetlinkError} */
export function duplicateDescriptor(socket: Socket): number {
  return checked('F_DUPFD_CLOEXEC', libc.fcntl(descriptorOf(socket), F_DUPFD_CLOEXEC, FD_MIN));
}

/** The kernel closes the connection when data or keepalive probes stay unacknowledged for so long. @throws {NetlinkError} */
export function setTcpUserTimeout(socket: Socket, milliseconds: number): void {
  const value = new Uint8Array(Int32Array.of(milliseconds).buffer);
  checked(
    'TCP_USER_TIMEOUT',
    libc.setsockopt(descriptorOf(socket), Protocol.tcp, TCP_USER_TIMEOUT, value, value.length),
  );
}

function descriptorOf(socket: Socket): number {
  return (Reflect.get(socket, '_handle') as { readonly fd: number }).fd;
}
