import { type MasterStore, type Problem, problem } from '@raftwall/replicator';
import type { EventStore } from '../timeline/event-store.ts';

/** The files that the disk refuses. The sets report their own. */
export function unsavedFiles(
  { node, error: eventsError }: EventStore,
  master: MasterStore,
): Problem[] {
  const files = [
    { code: 'flows-not-saved', content: 'flows', error: master.pagesError?.message ?? null },
    { code: 'events-not-saved', content: 'events', error: eventsError },
  ] as const;
  return files
    .filter(({ error }) => error !== null)
    .map(({ code, content, error }) =>
      problem(code, node, `${node} cannot save its ${content}: ${error}.`),
    );
}
