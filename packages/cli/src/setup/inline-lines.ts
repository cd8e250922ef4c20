// raftwall's lines in keepalived.conf itself: in a generated file, after a manual setup, and after a setup by release 0.5.0 or earlier.
import {
  all,
  descendants,
  isOwnFile,
  type KeepalivedSource,
  OFFSET_NAME,
  type Statement,
  scriptsReading,
} from '@raftwall/keepalived/conf';

/** Releases up to 0.5.0 wrote it above their lines. It marks a file whose `priority` lines they may have changed. */
export const addedHeading = '# Added by raftwall: a firewall that is ready gets a higher priority.';

/** The definitions of the track files and their scripts, the lines that track them, and the FIFO. */
export function inlineStatements(
  { top, conf }: KeepalivedSource,
  trackFiles: readonly string[],
  fifo: string,
): readonly Statement[] {
  const files = conf.trackFiles.filter(({ file }) => trackFiles.includes(file));
  const scripts = trackFiles.flatMap((path) => scriptsReading(conf, path));
  // An entry can have outlived its definition.
  const isAmong = (known: readonly { readonly name: string }[], name = ''): boolean =>
    name.startsWith('raftwall_ready') ||
    name === OFFSET_NAME ||
    known.some((it) => it.name === name);
  const inner = descendants(top.flatMap(({ body }) => body));
  const entries = (list: string): Statement[] => all(inner, list).flatMap(({ body }) => body);
  return [
    ...all(top, 'track_file', 'vrrp_track_file').filter(({ words }) => isAmong(files, words[0])),
    ...all(top, 'vrrp_script').filter(({ words }) => isAmong(scripts, words[0])),
    ...entries('track_file').filter(({ keyword }) => isAmong(files, keyword)),
    ...entries('track_script').filter(({ keyword }) => isAmong(scripts, keyword)),
    ...all(inner, 'vrrp_notify_fifo', 'notify_fifo').filter(({ words }) => words[0] === fifo),
  ].filter(({ file }) => !isOwnFile(file));
}

/** The statements that are not in raftwall's files. */
export function siteLines(statements: readonly Statement[]): readonly Statement[] {
  return statements.filter(({ file }) => !isOwnFile(file));
}
