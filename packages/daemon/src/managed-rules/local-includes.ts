import { withIncludes } from './includes.ts';
import { type Ruleset, textOf } from './ruleset.ts';
import type { Script } from './script.ts';

/**
 * The complete text for one firewall, without includes.
 * @param _node its id
 * @throws {Error} With the file and the line.
 */
export async function scriptOf(
  ruleset: Ruleset,
  includeDirectory: string,
  _node: string,
): Promise<Script> {
  return await withIncludes(await textOf(ruleset), ruleset.name, includeDirectory);
}
