import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from './debian-roots.ts';

/** A block of shell in a page, and where it is to be run. */
export interface Step {
  /** `every`: on every firewall; else the name of one, or of a kind of package. */
  readonly where: string;
  readonly script: string;
}

/** @returns the blocks that a comment `<!-- walk: WHERE -->` stands before, in their order */
export function stepsOf(page: string): Step[] {
  const text = readFileSync(join(REPOSITORY, page), 'utf8');
  const blocks = text.matchAll(/<!-- walk: (\w+) -->\n```sh\n(.*?)```/gs);
  return [...blocks].map(([, where = '', script = '']) => ({ where, script }));
}
