import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';
import { AF_INET, AF_INET6 } from '../constants.ts';
import { checked, libc } from './libc.ts';

const SOCK_STREAM = 1;
const SOCK_CLOEXEC = 0o2000000;
const SOL_IP = 0;
const SOL_SOCKET = 1;
const SO_REUSEADDR = 2;
/** It works for IPv6 sockets too. */
const IP_FREEBIND = 15;

/**
 * Binds a TCP socket to an address that the machine need not have yet. Node.js has no such option.
 *
 * @returns The descriptor for `server.listen`. null for a host name or a wildcard, or if it fails: a plain `listen` then names the cause.
 */
export function freeBind({ host, port }: { host: string; port: number }): number | null {
  if (isIP(host) === 0 || host === '::' || host === '0.0.0.0') return null;
  const family = isIP(host) === 4 ? AF_INET : AF_INET6;
  const fd = libc.socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return null;
  try {
    const on = new Uint8Array(Int32Array.of(1).buffer);
    const address = socketAddress(family, host, port);
    checked('SO_REUSEADDR', libc.setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, on, on.length));
    checked('IP_FREEBIND', libc.setsockopt(fd, SOL_IP, IP_FREEBIND, on, on.length));
    checked('bind', libc.bind(fd, address, address.length));
    return fd;
  } catch {
    libc.close(fd);
    return null;
  }
}

/** `struct sockaddr_in` or `sockaddr_in6`. @throws {Error} If the interface of a link-local address is missing. */
function socketAddress(family: number, host: string, port: number): Buffer {
  const [ip = '', zone] = host.split('%');
  const address = Buffer.alloc(family === AF_INET ? 16 : 28);
  address.writeUInt16LE(family, 0);
  address.writeUInt16BE(port, 2);
  address.set(ipaddr.parse(ip).toByteArray(), family === AF_INET ? 4 : 8);
  if (zone !== undefined)
    address.writeUInt32LE(Number(readFileSync(`/sys/class/net/${zone}/ifindex`, 'latin1')), 24);
  return address;
}
