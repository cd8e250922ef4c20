import { dirname, resolve } from 'node:path';
import { readTextFile } from '../../config/text-file.ts';
import { filesIn, isPattern, matching } from '../include-patterns.ts';
import { type IncludeSource, includeLimits, withIncludes } from '../includes.ts';
import { wholeFile } from '../script.ts';

/** As nft finds them at a boot. */
const bootSource: IncludeSource = {
  async pathsOf(name) {
    const path = resolve(/^\.\.?\//.test(name) ? '/' : '/etc', name);
    return isPattern(path) ? matching(path, await filesIn(dirname(path))) : [path];
  },
  read: (path) => readTextFile(path, includeLimits.bytes),
};

/**
 * The site's own nftables.conf with the files that it includes. It only shows which tables are the site's. A boot reads the files themselves.
 * @returns null if this process cannot read one of them
 */
export async function expandedConf(text: string): Promise<string | null> {
  const script = await withIncludes(text, wholeFile('nftables.conf'), bootSource).catch(() => null);
  return script?.text ?? null;
}
