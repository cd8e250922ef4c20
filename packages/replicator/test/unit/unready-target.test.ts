import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { Preparation } from '../../src/moves/preparation.ts';

const prepareMs = 2_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** fw1 is active, and has answered. fw2 is the target, and has just announced that it is not ready. */
async function moveToUnreadyTarget(reachable) {
  const members = [
    { id: 'fw1', reachable: true },
    { id: 'fw2', reachable },
  ];
  const preparation = new Preparation(
    { node: 'fw1', prepareMs },
    {
      groups: [],
      newId: () => 'move',
      clock: {
        nowMs: () => Date.now(),
        setTimer: (delayMs, callback) => {
          const timer = setTimeout(callback, delayMs);
          return () => clearTimeout(timer);
        },
      },
      consensus: { propose: async () => ({}), status: () => ({ members }) },
      state: {
        featureLevel: 4,
        group: () => ({ node: 'fw1', released: false }),
        member: (id) => ({ ready: id === 'fw1' }),
      },
    },
  );
  const onEnd = vi.fn();
  void preparation.run('default', ['fw2']).then(onEnd);
  const answer = (node) =>
    preparation.onPrepared(
      { kind: CommandKind.prepared, request: 'move', group: 'default', node },
      9,
    );
  answer('fw1');
  await vi.advanceTimersByTimeAsync(500);
  return { answer, onEnd };
}

it('waits for a target that is not ready for a moment', async () => {
  const { answer, onEnd } = await moveToUnreadyTarget(true);
  answer('fw2');
  await vi.advanceTimersByTimeAsync(100);
  expect(onEnd).toHaveBeenCalledWith(['fw2']);
});

it('gives up on such a target after prepareMs', async () => {
  const { onEnd } = await moveToUnreadyTarget(true);
  expect(onEnd).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(prepareMs);
  expect(onEnd).toHaveBeenCalledWith([]);
});

it('does not wait for a target that is unreachable', async () => {
  const { onEnd } = await moveToUnreadyTarget(false);
  expect(onEnd).toHaveBeenCalledWith([]);
});
