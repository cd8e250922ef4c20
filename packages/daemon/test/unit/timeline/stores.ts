import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { EventStore } from '../../../src/timeline/event-store.ts';

export function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-events-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

export async function openStore(
  directory = newDirectory(),
  node = 'fw1',
  boot = 'a',
): Promise<EventStore> {
  const store = new EventStore(node, directory, { warn: () => {} });
  store.load(boot);
  onTestFinished(() => store.close());
  return store;
}

export function messagesOf(store: EventStore): string[] {
  return store
    .recent()
    .sort((a, b) => a.atMs - b.atMs)
    .map((it) => it.message);
}
