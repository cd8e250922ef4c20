import type { Announcer } from './activity/announcer.ts';
import type { RollCall } from './activity/roll-call.ts';
import type { EventLog } from './admin/event-log.ts';
import type { HooksWatch } from './apply/hooks-watch.ts';
import type { ForeignDeletes } from './capture/foreign-deletes.ts';
import type { Consensus } from './ports.ts';
import type { ReplicatorDependencies } from './replicator-dependencies.ts';
import type { Questions } from './verify/questions.ts';

/** What the traffic groups of a node have in common. */
export interface NodeContext extends ReplicatorDependencies {
  readonly consensus: Consensus;
  readonly events: EventLog;
  readonly rollCall: RollCall;
  readonly announcer: Announcer;
  readonly questions: Questions;
  readonly hooksWatch: HooksWatch;
  readonly foreignDeletes: ForeignDeletes;
  /** Entries up to this index were committed before this node started; infinite while that is not known. */
  readonly replayedUntil: () => number;
  readonly appliedIndex: () => number;
}
