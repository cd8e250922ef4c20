import { expect, it } from 'vitest';
import { matrixFaults } from '../../../replicator/src/testing/faults.ts';
import { faults } from '../../src/faults/catalogue.ts';

it('the cluster simulator has every fault of the matrix', () => {
  expect(Object.keys(matrixFaults)).toEqual(faults.map(({ name }) => name));
});
