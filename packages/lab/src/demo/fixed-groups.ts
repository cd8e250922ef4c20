import koffi from 'koffi';

const SETGROUPS: Readonly<Record<string, number>> = { x64: 116, arm64: 159 };
const [PR_SET_SECCOMP, SECCOMP_MODE_FILTER] = [22, 2];

/**
 * In the user namespace of an unprivileged user, setgroups(2) always fails, and keepalived then runs no script. From now on the call does
 * nothing and succeeds, in the programs that this thread starts. They keep the groups of the user who has started the demo.
 *
 * @returns whether that has worked
 */
export function ignoreSetgroups(): boolean {
  const call = SETGROUPS[process.arch];
  if (call === undefined) return false;
  // Classic BPF: load the call's number; if it is this one, return errno 0; otherwise allow it.
  const filter = Uint32Array.of(0x20, 0, 0x0100_0015, call, 0x06, 0x0005_0000, 0x06, 0x7fff_0000);
  const program = koffi.pointer(koffi.struct({ length: 'ushort', filter: 'void *' }));
  const prctl = koffi.load('libc.so.6').func('prctl', 'int', ['int', 'ulong', program]);
  return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, { length: filter.length / 2, filter }) === 0;
}
