import { closeSync, constants, openSync, readSync } from 'node:fs';
import { withNamespace } from '@raftwall/netlink';
import koffi from 'koffi';

const [TUNSETIFF, IFF_TUN, IFF_NO_PI] = [0x400454ca, 0x0001, 0x1000];
const [SIOCSIFFLAGS, AF_INET, SOCK_DGRAM] = [0x8914, 2, 2];
const [SOCK_RAW, IPPROTO_VRRP] = [3, 112];
const libc = koffi.load('libc.so.6');
const ioctl = libc.func('int ioctl(int, unsigned long, void *)');
const socket = libc.func('int socket(int, int, int)');

/** @returns the descriptor that takes the tun device's packets */
export function attach(device: string): number {
  const fd = openSync('/dev/net/tun', constants.O_RDWR | constants.O_NONBLOCK);
  setFlags(fd, TUNSETIFF, device, IFF_TUN | IFF_NO_PI);
  return fd;
}

/** Reads one packet that has left through a tun device. @returns false if there is none */
export function receive(fd: number, packet: Buffer): boolean {
  try {
    return readSync(fd, packet) > 0;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return false;
    throw error;
  }
}

/** Blocks until the keepalived in that network namespace receives its next advert. */
export function awaitAdvert(namespace: string): void {
  const fd: number = withNamespace(namespace, () => socket(AF_INET, SOCK_RAW, IPPROTO_VRRP));
  readSync(fd, Buffer.alloc(1));
  closeSync(fd);
}

/** Acts at once. The daemons would catch up while `ip` starts. */
export function setDown(device: string): void {
  const fd: number = socket(AF_INET, SOCK_DGRAM, 0);
  setFlags(fd, SIOCSIFFLAGS, device, 0);
  closeSync(fd);
}

function setFlags(fd: number, command: number, device: string, flags: number): void {
  const request = Buffer.alloc(40);
  request.write(device);
  request.writeUInt16LE(flags, 16);
  if (ioctl(fd, command, request) < 0)
    throw new Error(`Cannot configure ${device}: errno ${koffi.errno()}`);
}
