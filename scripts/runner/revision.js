import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';

const DIFF_BYTES_MAX = 256 * 1024 ** 2;

/**
 * Identifies the subject of a run: the commit, uncommitted changes, Node.js and the variables that tests read.
 * @param {string} root
 * @param {NodeJS.ProcessEnv} environment
 * @returns {{ id: string, title: string }} Results are reused only for the same `id`.
 */
export function revisionOf(root, environment) {
  /** @type {(args: string[], input?: string) => string | null} */
  const git = (args, input) => {
    const options = { cwd: root, input, maxBuffer: DIFF_BYTES_MAX };
    const { status, stdout } = spawnSync('git', args, options);
    return status === 0 ? String(stdout) : null;
  };
  const commit = git(['rev-parse', '--short=12', 'HEAD'])?.trim();
  const newFiles = git(['ls-files', '--others', '--exclude-standard']);
  const changes = [
    git(['diff', '--binary', 'HEAD']),
    newFiles,
    git(['hash-object', '--stdin-paths'], newFiles ?? ''),
  ];
  if (commit === undefined || changes.includes(null))
    return { id: `unknown-${Date.now()}`, title: 'An unknown commit' };

  const variables = Object.entries(environment).filter(([name]) => name.startsWith('RAFT'));
  const digest = createHash('sha256')
    .update(JSON.stringify([changes, variables.sort(), process.version]))
    .digest('hex');
  const isClean = changes.join('') === '';
  return {
    id: `${commit}-${digest.slice(0, 8)}`,
    title: isClean ? `Commit ${commit}` : `Commit ${commit} with uncommitted changes`,
  };
}
