import fc from 'fast-check';
import { expect, it } from 'vitest';
import { RecordSet } from '../../src/replication/data-thread/records/record-set.ts';

const steps = fc.array(
  fc.tuple(
    fc.constantFrom('add', 'add', 'add', 'delete', 'remove', 'list', 'take'),
    fc.constantFrom(0, 1, 2, 3, 63, 64, 500),
  ),
  { minLength: 20, maxLength: 200 },
);

it('has the records of a Set in its order, also when their cells are used again', () => {
  fc.assert(
    fc.property(steps, (steps) => {
      const [set, model, byCell] = [new RecordSet(), new Set(), new Map()];
      for (const [id, [action, cell]] of steps.entries()) {
        const record = byCell.get(cell) ?? { id, cell };
        byCell.set(cell, record);
        if (action === 'add') {
          set.add(record);
          model.add(record);
        } else if (action === 'delete' || action === 'remove') {
          set.delete(record);
          model.delete(record);
        } else expect(set[action]()).toEqual([...model]);
        if (action === 'take') model.clear();
        if (action === 'remove') {
          byCell.delete(cell);
          record.cell = -1;
          set.add(record);
        }
        expect(set.size).toBe(model.size);
        for (const it of [record, ...byCell.values()]) expect(set.has(it)).toBe(model.has(it));
      }
    }),
  );
});
