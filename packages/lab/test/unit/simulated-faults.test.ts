import { expect, it } from 'vitest';
import { matrixFaults, otherFaults } from '../../../replicator/sim/faults.ts';
import { faults } from '../../src/faults/catalogue.ts';

it('the cluster simulator has every fault of the matrix', () => {
  const names = faults.map(({ name }) => name);
  expect(Object.keys(matrixFaults)).toEqual(names.filter((name) => !(name in otherFaults)));
});
