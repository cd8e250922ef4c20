import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** A keepalived.conf with the lines of raftwall's files in place of their includes. */
export function wholeConf(file: string): string {
  return readFileSync(file, 'utf8').replace(/^[ \t]*include (raftwall\/\S+)\r?\n/gm, (_, name) => {
    const path = join(dirname(file), name);
    return existsSync(path) ? readFileSync(path, 'utf8').replace(/^#.*\n/, '') : '';
  });
}
