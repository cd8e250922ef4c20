import { spawnSync } from 'node:child_process';
import { platformInputs } from './parts.js';

/**
 * The platform parts whose inputs are as in the upstream branch. Without one, they are compared with the last commit.
 * @param {string} root
 * @returns {string[]} None if git cannot tell.
 */
export function unchangedPlatformParts(root) {
  /** @type {(...args: string[]) => string | null} */
  const git = (...args) => {
    const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
    return status === 0 ? stdout.trim() : null;
  };
  const base = git('merge-base', 'HEAD', '@{upstream}') ?? 'HEAD';
  /** @type {(paths: string[]) => boolean} */
  const areUnchanged = (paths) =>
    git('diff', '--name-only', base, '--', ...paths) === '' &&
    git('ls-files', '--others', '--exclude-standard', '--', ...paths) === '';
  return Object.keys(platformInputs).filter((part) => areUnchanged(platformInputs[part]));
}
