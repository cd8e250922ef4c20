import { readdir, readFile, stat } from 'node:fs/promises';

/** `PID COMMAND LINE` of each process of this name in this network namespace. It needs no privileges. */
export async function processesNamed(name: string): Promise<readonly string[]> {
  const read = (file: string): Promise<string> => readFile(file, 'utf8').catch(() => '');
  // The files below `net` have one inode for each network namespace.
  const namespaceOf = async (pid: string): Promise<number | undefined> =>
    (await stat(`/proc/${pid}/net/netlink`).catch(() => null))?.ino;
  const own = await namespaceOf('self');
  const found: string[] = [];
  for (const pid of await readdir('/proc').catch(() => [])) {
    if (!/^\d+$/.test(pid) || (await read(`/proc/${pid}/comm`)) !== `${name}\n`) continue;
    if ((await namespaceOf(pid)) !== own) continue;
    found.push(`${pid} ${(await read(`/proc/${pid}/cmdline`)).replaceAll('\0', ' ')}`);
  }
  return found;
}
