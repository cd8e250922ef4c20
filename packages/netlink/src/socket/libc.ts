import { constants, endianness } from 'node:os';
import koffi, { type KoffiFunc } from 'koffi';
import { NetlinkError, UnsupportedPlatformError } from '../errors.ts';

if (endianness() !== 'LE' || koffi.sizeof('void *') !== 8) {
  throw new UnsupportedPlatformError('netlink sockets need a 64-bit little-endian machine');
}

const library = koffi.load(null);

/** Bytes whose address native code keeps: backed by a buffer of their own, never by V8's moving heap. */
export type NativeBytes = Uint8Array;

/**
 * The C functions of this package, all of them blocking calls on the calling thread. Addresses travel as numbers; whoever
 * passes one keeps the memory reachable until the call has returned.
 */
export const libc = {
  socket: library.func('int socket(int domain, int type, int protocol)') as (
    domain: number,
    type: number,
    protocol: number,
  ) => number,
  bind: library.func('int bind(int fd, void *address, uint length)') as (
    fd: number,
    address: NativeBytes,
    length: number,
  ) => number,
  connect: library.func('int connect(int fd, void *address, uint length)') as (
    fd: number,
    address: NativeBytes,
    length: number,
  ) => number,
  getsockname: library.func('int getsockname(int fd, void *address, void *length)') as (
    fd: number,
    address: NativeBytes,
    length: NativeBytes,
  ) => number,
  setsockopt: library.func(
    'int setsockopt(int fd, int level, int name, void *value, uint length)',
  ) as (fd: number, level: number, name: number, value: NativeBytes, length: number) => number,
  getsockopt: library.func(
    'int getsockopt(int fd, int level, int name, void *value, void *length)',
  ) as (fd: number, level: number, name: number, value: NativeBytes, length: NativeBytes) => number,
  send: library.func('intptr_t send(int fd, void *data, size_t length, int flags)') as (
    fd: number,
    data: NativeBytes,
    length: number,
    flags: number,
  ) => number,
  recv: library.func('intptr_t recv(int fd, void *data, size_t length, int flags)') as (
    fd: number,
    data: NativeBytes,
    length: number,
    flags: number,
  ) => number,
  sendto: library.func(
    'intptr_t sendto(int fd, void *data, size_t length, int flags, void *to, uint toLength)',
  ) as (
    fd: number,
    data: NativeBytes,
    length: number,
    flags: number,
    to: NativeBytes,
    toLength: number,
  ) => number,
  recvfrom: library.func(
    'intptr_t recvfrom(int fd, void *data, size_t length, int flags, void *from, void *fromLength)',
  ) as (
    fd: number,
    data: NativeBytes,
    length: number,
    flags: number,
    from: NativeBytes,
    fromLength: NativeBytes,
  ) => number,
  recvmmsg: library.func(
    'int recvmmsg(int fd, uintptr_t messages, uint count, int flags, uintptr_t timeout)',
  ) as (fd: number, messages: number, count: number, flags: number, timeout: number) => number,
  open: library.func('int open(const char *path, int flags, int mode)') as (
    path: string,
    flags: number,
    mode: number,
  ) => number,
  close: library.func('int close(int fd)') as (fd: number) => number,
  fcntl: library.func('int fcntl(int fd, int command, int value)') as (
    fd: number,
    command: number,
    value: number,
  ) => number,
  read: library.func('intptr_t read(int fd, void *data, size_t length)') as (
    fd: number,
    data: NativeBytes,
    length: number,
  ) => number,
  inotifyInit: library.func('int inotify_init1(int flags)') as (flags: number) => number,
  inotifyAddWatch: library.func('int inotify_add_watch(int fd, const char *path, uint mask)') as (
    fd: number,
    path: string,
    mask: number,
  ) => number,
  getpagesize: library.func('int getpagesize()') as () => number,
  setns: library.func('int setns(int fd, int type)') as (fd: number, type: number) => number,
};

const move = library.func('uintptr_t memmove(void *to, void *from, size_t count)') as (
  to: NativeBytes,
  from: NativeBytes,
  count: number,
) => number;

/** `libc.send` on a thread of the pool, for a request that may wait for a lock. @throws {NetlinkError} */
export function sendInBackground(fd: number, data: NativeBytes, length: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const send = libc.send as KoffiFunc<typeof libc.send>;
    send.async(fd, data, length, 0, (error: unknown, sent: number) => {
      if (error || sent < 0) reject(error ?? new NetlinkError('send', koffi.errno()));
      else resolve();
    });
  });
}

/** The same for `libc.recv`. @returns the length of the datagram @throws {NetlinkError} */
export function receiveInBackground(fd: number, data: NativeBytes): Promise<number> {
  return new Promise((resolve, reject) => {
    const receive = libc.recv as KoffiFunc<typeof libc.recv>;
    receive.async(fd, data, data.length, 0, (error: unknown, length: number) => {
      if (error || length < 0) reject(error ?? new NetlinkError('recv', koffi.errno()));
      else resolve(length);
    });
  });
}

/** The same for `libc.recvmmsg`. @returns how many datagrams, or 0 if none came @throws {NetlinkError} */
export function receiveManyInBackground(
  fd: number,
  headersAddress: number,
  countMax: number,
  flags: number,
): Promise<number> {
  return new Promise((resolve, reject) => {
    const receive = libc.recvmmsg as KoffiFunc<typeof libc.recvmmsg>;
    receive.async(fd, headersAddress, countMax, flags, 0, (error: unknown, count: number) => {
      if (error) reject(error);
      else if (count >= 0) resolve(count);
      else if (koffi.errno() === constants.errno.EAGAIN) resolve(0);
      else reject(new NetlinkError('recvmmsg', koffi.errno()));
    });
  });
}

/** The same for `libc.close`, whose result nobody awaits. */
export function closeInBackground(fd: number): void {
  (libc.close as KoffiFunc<typeof libc.close>).async(fd, () => undefined);
}

/** Where bytes lie in memory; valid as long as they are reachable from JavaScript. */
export function addressOf(bytes: NativeBytes): number {
  return move(bytes, bytes, 0);
}

/** Zeroed bytes that keep their address. */
export function nativeBytes(length: number): Uint8Array<ArrayBuffer> {
  return new Uint8Array(new ArrayBuffer(length));
}

/** errno of the last call of `libc` on this thread. */
export function lastErrno(): number {
  return koffi.errno();
}

/**
 * Passes a call's result on.
 *
 * @throws {NetlinkError} If the result is negative, with errno and the operation's name.
 */
export function checked(operation: string, result: number): number {
  if (result < 0) throw new NetlinkError(operation, koffi.errno());
  return result;
}

/** A `uv_poll_t` on the calling thread's event loop. `status` is negative if the descriptor has an error. */
export interface PollHandle {
  start(onReadable: (status: number) => void): void;
  stop(): void;
  close(): void;
}

/** koffi's declaration lacks the status. Use it through `ReadWatch`. */
export const pollReadable = koffi.node.poll as unknown as (
  fd: number,
  onReadable: (status: number) => void,
) => PollHandle;

let trim: KoffiFunc<(keptBytes: number) => number> | undefined;

/** Has glibc return its free pages, on a thread of the pool. It would keep those of the compiler and of every burst. */
export function releaseFreeMemory(): void {
  try {
    trim ??= library.func('int malloc_trim(size_t pad)');
  } catch {
    // musl lacks the function, and returns them by itself.
    return;
  }
  trim.async(0, () => undefined);
}
