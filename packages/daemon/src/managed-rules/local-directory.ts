import { readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { PeerCalls } from '@raftwall/replicator';
import type { DaemonConfig } from '../config/options.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { packFiles } from './local-files.ts';
import { includedFiles } from './local-includes.ts';
import { rulesTopics } from './rules-topics.ts';
import { packedLengthMax } from './ruleset.ts';

const listedFilesMax = 4_096;

/** Reports this firewall's rules.d to the member that makes a change. A member that loads no rules reads nothing. */
export function serveLocalDirectory(
  calls: PeerCalls,
  directory: string,
  config: () => DaemonConfig,
): void {
  const isManaged = (): boolean => config().rules?.managed === true && !config().node.witness;
  calls.serve(rulesTopics.listing, async () => ({
    directory,
    files: isManaged() ? await listing(directory) : [],
  }));
  calls.serve(rulesTopics.includes, async (ruleset) => {
    if (!isManaged()) return { errors: [], files: null };
    try {
      const files = await includedFiles(ruleset, directory, config().node.id);
      return { errors: [], files: await packFiles(packedLengthMax, (shorten) => shorten(files)) };
    } catch (error) {
      return { errors: [messageOf(error)], files: null };
    }
  });
}

async function listing(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(
    (error) => (error.code === 'ENOENT' ? [] : Promise.reject(error)),
  );
  return entries
    .filter((it) => !it.isDirectory())
    .slice(0, listedFilesMax)
    .map((it) => relative(directory, join(it.parentPath, it.name)));
}
