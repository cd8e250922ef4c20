import { parsePrefix } from '@raftwall/daemon/config';
import type { TakeNote } from './note.ts';
import type { Statement } from './parser.ts';

/**
 * The address or prefix of an `IPv4_…` or `IPv6_…` statement, as conntrackd reads it.
 * @returns Null, with a note, if conntrackd skips it.
 */
export function addressOf(it: Statement, note: TakeNote): string | null {
  const [written = '', bits] = (it.words[0] ?? '').split('/');
  const family = it.keyword.slice(0, 4);
  const address = family === 'IPv4' ? written.replace(/\b0\d+/g, fromOctal) : written;
  const text = bits === undefined ? address : `${address}/${Number(bits)}`;
  if (parsePrefix(text)?.bytes.length !== (family === 'IPv4' ? 4 : 16)) {
    note(it, 'check', `is left out, as in conntrackd: it is not a valid ${family} address`);
    return null;
  }
  if (address !== written) {
    note(it, 'check', `is read as ${text}, as in conntrackd: a leading zero means octal`);
  }
  return text;
}

/** inet_aton(3) refuses the digits 8 and 9 after a leading zero. */
function fromOctal(digits: string): string {
  return String(Number(`0o${digits}`));
}
