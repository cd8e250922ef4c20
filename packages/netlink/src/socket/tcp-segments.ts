import type { Server } from 'node:net';
import { Protocol } from '../constants.ts';
import { checked, libc } from './libc.ts';

const TCP_MAXSEG = 2;

/**
 * Limits the segments of the connections that a listening server accepts, in both directions. Node.js has no such option.
 *
 * @throws {NetlinkError} If the kernel refuses the size.
 */
export function limitTcpSegments(server: Server, bytes: number): void {
  const { fd } = Reflect.get(server, '_handle') as { readonly fd: number };
  const value = new Uint8Array(Int32Array.of(bytes).buffer);
  checked('TCP_MAXSEG', libc.setsockopt(fd, Protocol.tcp, TCP_MAXSEG, value, value.length));
}
