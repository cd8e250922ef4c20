import { describe, expect, it } from 'vitest';
import { Checkpointer } from '../../src/cluster/log/checkpointer.ts';
import { ManualClock, settle } from '../support/manual-clock.ts';

const options = { lookIntervalMs: 100, logBytesMax: 1_000, intervalMsMax: 10_000 };
const quiet = { info() {}, warn() {}, error() {} };

/** A checkpoint on disk at index 3, and a log that grows when a test says so. */
function parts() {
  const clock = new ManualClock();
  const done: string[] = [];
  const failures: Error[] = [];
  const store = {
    write: async ({ index }: { index: number }) => void done.push(`write ${index}`),
    restart: async () => void done.push('restart'),
  };
  const dependencies = {
    ...{ store, clock, logger: quiet },
    onFailure: (error: Error) => failures.push(error),
  };
  const checkpointer = new Checkpointer(options, 3, dependencies);
  const log = { index: 3, bytes: 0 };
  checkpointer.start({
    position: () => ({ index: log.index, term: 1, meta: new Uint8Array(0) }),
    appliedBytes: () => log.bytes,
    compact: async (to) => void done.push(`compact ${to}`),
  });
  const grow = (bytes: number) => {
    log.index += 1;
    log.bytes += bytes;
  };
  return { clock, done, failures, checkpointer, store, grow };
}

type Parts = ReturnType<typeof parts>;

describe('Checkpointer', () => {
  it('writes what the log brought behind the checkpoint soon after a start', async () => {
    const { clock, done, grow } = parts();
    grow(1);
    await clock.advance(100);
    expect(done).toEqual(['write 4', 'compact 4']);
  });

  it('writes nothing any more once it is abandoned, not even at the end', async () => {
    const { clock, done, grow, checkpointer } = parts();
    grow(1);
    checkpointer.abandon();
    await clock.advance(100);
    await checkpointer.stop();
    expect(done).toEqual([]);
  });

  it.each([
    ['the end of the daemon', ({ checkpointer }: Parts) => checkpointer.stop()],
    ['a snapshot', ({ checkpointer }: Parts) => checkpointer.replace(async () => {})],
    ['a log that has grown', ({ grow }: Parts) => grow(options.logBytesMax)],
  ])('a round takes its time until %s waits for it', async (_, wait) => {
    const all = parts();
    const { clock, grow, store } = all;
    const rounds: (() => boolean)[] = [];
    const write = (_position: unknown, mayPause: () => boolean) =>
      new Promise(() => rounds.push(mayPause));
    Object.assign(store, { write });
    grow(1);
    await clock.advance(100);
    expect(rounds[0]!()).toBe(true);
    void wait(all);
    expect(rounds[0]!()).toBe(false);
  });

  it('writes nothing while nothing is applied', async () => {
    const { clock, done } = parts();
    await clock.advance(60_000);
    expect(done).toEqual([]);
  });

  it('waits until the log has grown enough', async () => {
    const { clock, done, grow } = parts();
    grow(1);
    await clock.advance(100);
    done.length = 0;
    grow(999);
    await clock.advance(1_000);
    expect(done).toEqual([]);
    grow(1);
    await clock.advance(100);
    expect(done).toEqual(['write 6', 'compact 6']);
    grow(999);
    await clock.advance(1_000);
    expect(done).toEqual(['write 6', 'compact 6']);
  });

  it('waits no longer than it may', async () => {
    const { clock, done, grow } = parts();
    grow(1);
    await clock.advance(100);
    done.length = 0;
    grow(1);
    await clock.advance(9_900);
    expect(done).toEqual([]);
    await clock.advance(100);
    expect(done).toEqual(['write 5', 'compact 5']);
  });

  it('writes a last round when it stops', async () => {
    const { clock, done, checkpointer, grow } = parts();
    grow(1);
    await clock.advance(100);
    grow(1);
    await checkpointer.stop();
    expect(done).toEqual(['write 4', 'compact 4', 'write 5', 'compact 5']);
    expect(checkpointer.writtenIndex).toBe(5);
  });

  it('writes no more after a failure, which it reports once', async () => {
    const { clock, done, failures, checkpointer, store, grow } = parts();
    store.write = () => Promise.reject(new Error('no space left'));
    grow(1);
    await clock.advance(20_000);
    grow(1_000);
    await clock.advance(20_000);
    await checkpointer.stop();
    expect(failures.map(({ message }) => message)).toEqual(['no space left']);
    expect(done).toEqual([]);
    expect(checkpointer.writtenIndex).toBe(3);
  });

  it('T5: writes no round while the table is filled, and all of it in the next', async () => {
    const { clock, done, checkpointer, grow } = parts();
    grow(1);
    await clock.advance(100);
    done.length = 0;
    let filled = () => {};
    const replaced = checkpointer.replace(() => new Promise((resolve) => (filled = resolve)));
    grow(5_000);
    await clock.advance(20_000);
    expect(done).toEqual(['restart']);
    filled();
    await replaced;
    await clock.advance(100);
    expect(done).toEqual(['restart', 'write 5', 'compact 5']);
  });

  it('T5: writes what was filled soon, however little the log has grown', async () => {
    const { clock, done, checkpointer, grow } = parts();
    grow(1);
    await clock.advance(100);
    done.length = 0;
    await checkpointer.replace(() => Promise.resolve());
    await clock.advance(100);
    expect(done).toEqual(['restart', 'write 4', 'compact 4']);
  });

  it('T5: never writes half a table, not even at the end', async () => {
    const { clock, done, checkpointer, grow } = parts();
    const replaced = checkpointer.replace(() => Promise.reject(new Error('cut short')));
    grow(5_000);
    await expect(replaced).rejects.toThrow('cut short');
    await clock.advance(20_000);
    await checkpointer.stop();
    await settle();
    expect(done).toEqual(['restart']);
    expect(checkpointer.writtenIndex).toBe(0);
  });
});
