import { mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NodeRegistry } from '@raftwall/admin-api';
import { FlowTable } from '@raftwall/flow-table';
import { expect, it, onTestFinished } from 'vitest';
import { exitCodeOf } from '../../src/runtime/exit-codes.ts';
import { createLogger } from '../../src/runtime/logger.ts';
import { type OpenedCheckpoint, openCheckpoint } from '../../src/storage/checkpoint-opening.ts';

const parts = {
  logger: createLogger({ level: 'fatal', isTerminal: false }),
  metrics: new NodeRegistry().checkpoint,
  onOpened: () => Promise.resolve(),
};
const positionAt = (index: number) => ({ index, term: 1, meta: Uint8Array.of(1) });
const open = (directory: string): Promise<OpenedCheckpoint> =>
  openCheckpoint(directory, new FlowTable({}, { nowMs: () => 0 }), parts);

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-damage-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** One run of a node. @returns the index that it found */
async function run(directory: string, index: number): Promise<number | undefined> {
  const { store, position } = await open(directory);
  await store.write(positionAt(index));
  await store.close();
  return position?.appliedIndex;
}

it.each<[string, (file: string) => void]>([
  ['missing', (file) => rmSync(file)],
  ['empty', (file) => truncateSync(file)],
  ['cut short', (file) => truncateSync(file, 9)],
  ['an empty line', (file) => writeFileSync(file, '\n')],
  ['a long line', (file) => writeFileSync(file, `${'x'.repeat(500)}\n`)],
])('H13 the checkpoint works again after any file of LevelDB is %s', async (_, damage) => {
  for (const pattern of [/^MANIFEST/, /^CURRENT/, /\.ldb$/, /\.log$/, /^LOCK/, /^LOG$/]) {
    const directory = newDirectory();
    for (const index of [1, 2]) await run(directory, index);
    damage(join(directory, readdirSync(directory).find((name) => pattern.test(name))!));
    const found = await run(directory, 3);
    // Only these two files have data.
    if (!/ldb|log/.test(pattern.source)) expect(found, pattern.source).toBe(2);
    expect(await run(directory, 4)).toBe(3);
  }
});

it('H13 a checkpoint that is removed under a running node leads to a restart', async () => {
  const directory = newDirectory();
  const { store } = await open(directory);
  rmSync(directory, { recursive: true });
  expect(await store.write(positionAt(1)).catch(exitCodeOf)).toBe(75);
  await store.close();
});
