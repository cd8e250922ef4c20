import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from './logger.ts';

/**
 * Asks the systemd unit to give the main thread the highest priority, because it renews a lease.
 * The unit's sandbox does not let raftwalld change priorities itself. systemd removes the file at each stop.
 */
export async function markLease(logger: Logger): Promise<void> {
  const directory = process.env['RUNTIME_DIRECTORY'];
  if (directory === undefined) return;
  await writeFile(join(directory, 'lease'), '').catch((err: unknown) =>
    logger.warn({ err }, "Could not ask systemd to raise the main thread's priority"),
  );
}
