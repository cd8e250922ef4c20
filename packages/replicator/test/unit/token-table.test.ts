import { expect, it } from 'vitest';
import {
  type TokenRecord,
  TokenTable,
  tokenRecordsMax,
} from '../../src/cluster/log/token-table.ts';

function tableOf(records: readonly TokenRecord[]): TokenTable {
  const table = new TokenTable();
  for (const record of records) table.merge(record);
  return table;
}

it.each([
  ['api', 1, ''],
  ['api', 2, ''],
  ['api', 3, 'valid'],
  ['join', 3, ''],
] as const)(
  'a revocation at version 2 and a valid %s token at %i give %j, in any order',
  (type, version, details) => {
    const records = [
      { type, name: 'a', version: 2, details: '' },
      { type, name: 'a', version, details: 'valid' },
    ];
    for (const order of [records, records.toReversed()])
      expect(tableOf(order).all()).toMatchObject([{ details }]);
  },
);

it('a full table drops the oldest revocation, does not take it again, and keeps valid tokens', () => {
  const valid = { type: 'api', name: 'valid', version: 0, details: 'valid' } as const;
  const revoked = Array.from({ length: tokenRecordsMax + 1 }, (_, i) => ({
    ...valid,
    name: `t${i}`,
    version: i + 1,
    details: '',
  }));
  const table = tableOf([valid, ...revoked]);
  expect(table.all()).toEqual([valid, ...revoked.slice(1)]);
  expect(table.lacks(revoked[0]!)).toBe(false);
});
