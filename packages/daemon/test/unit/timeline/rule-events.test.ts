import { expect, it } from 'vitest';
import { recordRuleChanges } from '../../../src/timeline/rule-events.ts';
import { openStore } from './stores.ts';

const table = (name: string, ...rules: string[]) =>
  `table inet ${name} {\n\tchain c {\n${rules.map((it) => `\t\t${it}\n`).join('')}\t}\n}\n`;

it("records changed and moved rules, but not the first listing, a failed one or keepalived's table", async () => {
  const store = await openStore();
  const listeners = [];
  const ruleset = {
    texts: null,
    error: null,
    changedAtMs: Date.now(),
    onChange: (it) => listeners.push(it),
  };
  recordRuleChanges(ruleset, () => [], store);
  for (const [nft, error = null] of [
    [table('fw', 'log', 'drop')],
    [table('fw', 'log', 'drop') + table('keepalived', 'drop')],
    ['', 'nft was killed'],
    [table('fw', 'log', 'accept')],
    [table('fw', 'accept', 'log')],
  ]) {
    Object.assign(ruleset, { texts: { nft, saved: {} }, error });
    await listeners[0]();
  }
  expect(store.recent()).toMatchObject([
    { sample: ['added: chain c: accept', 'removed: chain c: drop'] },
    { message: 'The rules changed in nft inet fw: their order is new.' },
  ]);
});
