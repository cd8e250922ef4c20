import { expect, it } from 'vitest';
import { lostSafeguards } from '../../../src/managed-rules/safeguards.ts';

const chain = (hook, rest) =>
  `table inet t {\n chain ${hook} {\n type filter hook ${hook} priority filter;${rest}\n }\n}\n`;

it.each([
  ['empty chains', chain('input', '') + chain('forward', ' policy accept;'), '', []],
  ['a last rule that drops', chain('input', '\n drop'), '', ['an input chain']],
  ['the rules of a chain', chain('forward', ' drop'), chain('forward', ''), []],
  [
    'a policy that is now a comment',
    chain('forward', '\n policy drop\n accept'),
    chain('forward', '\n # policy drop\n accept'),
    ['a forward chain with policy drop'],
  ],
  [
    'a policy of another chain',
    chain('input', ' drop') + chain('output', ' policy drop;'),
    chain('input', ' drop'),
    [],
  ],
])('the loss of %s', (_, before, after, lost) => {
  expect(lostSafeguards(before, after)).toEqual(lost);
});
