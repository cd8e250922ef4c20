// The client for bundles of web pages: what `index.ts` exports, without what needs Node.
export { AdminClient } from './admin-client.ts';
export { BadAnswerError, RefusedError, UnreachableError } from './errors.ts';
export { FetchTransport } from './fetch-transport.ts';
export { groupedAdvice } from './grouped-advice.ts';
export { groupedProblems } from './grouped-problems.ts';
export * from './verdict-view.ts';
