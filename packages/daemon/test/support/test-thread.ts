import { syntheticDestination } from '@raftwall/replicator';
import { onTestFinished } from 'vitest';
import { DataThread } from '../../src/data-thread/data-thread.ts';
import type { ThreadKernelOptions } from '../../src/data-thread/kernel-options.ts';

export interface TestThread {
  readonly thread: DataThread<unknown[], unknown[]>;
  /** The engine's messages, and the thread's failure. */
  readonly seen: unknown[][];
}

export function kernelIn(namespace: string): ThreadKernelOptions {
  return {
    namespace,
    tcpWindowTracking: 'liberal',
    eventBufferBytes: 1_000_000,
    protocols: [],
    ignorePrefixes: [],
    zones: [],
    hostPortIds: [1],
    passDestination: syntheticDestination,
  };
}

/** Runs `test-engine.mjs` until the test ends. */
export async function startThread(namespace: string): Promise<TestThread> {
  const seen: unknown[][] = [];
  const thread = await DataThread.start<unknown[], unknown[]>(
    new URL('./test-engine.mjs', import.meta.url),
    { kernel: kernelIn(namespace), holdsArrivals: false },
    { onFailure: ({ message }) => seen.push(['failed', message]) },
  );
  thread.listen((message) => seen.push(message));
  onTestFinished(() => thread.stop());
  return { thread, seen };
}
