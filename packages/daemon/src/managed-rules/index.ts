/** What the CLI needs to read a ruleset. Nothing native is loaded. */
export { type CompleteRules, withCallerIncludes } from './caller-includes.ts';
