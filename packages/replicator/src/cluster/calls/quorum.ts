import { RaftError } from 'raft-ts';
import { RefusalError } from '../../base/errors.ts';
import type { Clock, Consensus } from '../../base/ports.ts';
import { until } from '../../base/tasks.ts';
import { electionMs } from './propose-request.ts';

interface Member {
  readonly parts: { readonly consensus: Consensus };
  readonly dependencies: { readonly clock: Clock };
}

/**
 * While leadership moves there is no quorum for a moment, of which nobody who asks for something need hear.
 *
 * @throws {RefusalError} If it does not come back; `refusal` is what the person reads then.
 */
export async function requireQuorum(node: Member, refusal: string): Promise<void> {
  const { consensus } = node.parts;
  const hasQuorum = (): boolean => consensus.status().quorum;
  const isThere = await until(node.dependencies.clock, hasQuorum, { timeoutMs: electionMs });
  if (!isThere) throw new RefusalError('no-quorum', refusal);
}

/** The log may lose its quorum at any time: whoever has asked for something hears that, and that it may have been done. */
export function throughLog<T>(asked: Promise<T>): Promise<T> {
  return asked.catch((cause) => {
    if (!(cause instanceof RaftError)) throw cause;
    const message = `the request was not committed in time (${cause.message}); it may still take effect`;
    throw new RefusalError('no-quorum', message);
  });
}
