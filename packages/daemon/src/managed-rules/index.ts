/** What the CLI needs to read a ruleset. Nothing native is loaded. */
export { expandedConf } from './boot/taken-over.ts';
export { type CompleteRules, withCallerIncludes } from './caller-includes.ts';
