import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { basename } from 'node:path';

/** Comments, the three paths that a site may adapt, and empty lines. */
const adaptableLine = /^(?:#.*|CONNTRACKD_\w+="?[\w./-]+"?|)$/;
/** SHA-256 of the other lines of primary-backup.sh in conntrack-tools 1.4.7, trimmed. */
const stockDigest = 'c867a3a193667f76645f389c5dae10421edbee1fa91d9337b1064a67c9414409';
const scriptBytesMax = 65_536;

/** Whether a notify command is known to act on flows only. */
export function onlyHandlesFlows([program = '', ...args]: readonly string[]): boolean {
  if (!args.every((it) => /^[\w./=-]+$/.test(it))) return false;
  const name = basename(program);
  if (name === 'raftwall' || name === 'conntrackd') return true;
  return name === 'primary-backup.sh' && isStockScript(program);
}

/** Sites add their routes to this script, so its name proves nothing. */
function isStockScript(path: string): boolean {
  try {
    const stats = statSync(path);
    if (!stats.isFile() || stats.size > scriptBytesMax) return false;
    const lines = readFileSync(path, 'utf8').split('\n');
    const commands = lines.map((it) => it.trim()).filter((it) => !adaptableLine.test(it));
    return createHash('sha256').update(commands.join('\n')).digest('hex') === stockDigest;
  } catch {
    return false;
  }
}
