import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { REPOSITORY } from './debian-roots.ts';

/** A block of shell in a page, and where it is to be run. */
export interface Step {
  /** `every`: on every firewall; `any`: on one that the test chooses; else the name of one, or of a kind of package. */
  readonly where: string;
  readonly script: string;
}

/** @returns the blocks that a comment `<!-- walk: WHERE -->` stands before, in their order */
export function stepsOf(page: string): Step[] {
  const blocks = textOf(page).matchAll(/<!-- walk: (\w+) -->\n```sh\n(.*?)```/gs);
  return [...blocks].map(([, where = '', script = '']) => ({ where, script }));
}

/** @returns the page's first block in that language */
export function blockOf(page: string, language: string): string {
  return textOf(page).split(`\`\`\`${language}\n`)[1]!.split('```')[0]!;
}

/** @returns `code`, after a check that a sentence of the page shows it */
export function quoted(page: string, code: string): string {
  expect(textOf(page)).toContain(`\`${code}\``);
  return code;
}

function textOf(page: string): string {
  return readFileSync(join(REPOSITORY, page), 'utf8');
}
