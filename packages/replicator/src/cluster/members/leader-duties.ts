import { Alarm } from '../../base/tasks.ts';
import { CommandKind, encodeCommand } from '../log/command.ts';
import type { NodeContext } from '../log/node-context.ts';
import type { ModePolicy } from '../role/modes/policy.ts';
import {
  initialPlacement,
  type LeaderMove,
  type PlacementFacts,
  type PlacementInput,
  type PlacementOptions,
  stepPlacement,
} from '../role/placement.ts';

/** Feeds `stepPlacement`, moves leadership, and releases the epochs of lost nodes. */
export class LeaderDuties {
  readonly #options: PlacementOptions;
  readonly #policy: ModePolicy;
  readonly #context: NodeContext;
  readonly #groups: () => PlacementFacts['groups'];
  readonly #writtenAtMs = new Map<string, number>();
  readonly #alarm: Alarm;
  #state = initialPlacement;

  constructor(
    options: PlacementOptions,
    policy: ModePolicy,
    context: NodeContext,
    groups: () => PlacementFacts['groups'],
  ) {
    this.#options = options;
    this.#policy = policy;
    this.#context = context;
    this.#groups = groups;
    this.#alarm = new Alarm(context.clock, context.wake);
  }

  /** The log has accepted an entry of the group's active node. */
  noteWritten(group: string): void {
    this.#writtenAtMs.set(group, this.#context.clock.nowMs());
  }

  check(input: PlacementInput = { kind: 'poll' }): void {
    const { clock, consensus, state: log, tasks } = this.#context;
    const facts = {
      nowMs: clock.nowMs(),
      cluster: consensus.status(),
      log,
      groups: this.#groups(),
      writtenAtMs: this.#writtenAtMs,
    };
    const next = stepPlacement(this.#options, this.#policy.moveLeader, this.#state, input, facts);
    const { move, lost } = next;
    this.#state = next.state;
    this.#alarm.set(next.wakeAtMs);
    if (move !== null) tasks.run('leadership', () => this.#move(move));
    for (const group of lost) tasks.run('release', () => this.#release(group), group);
  }

  stop(): void {
    this.#alarm.stop();
  }

  async #move(move: LeaderMove): Promise<void> {
    const { consensus, logger } = this.#context;
    const details = { to: move.target, reason: move.reason };
    try {
      await consensus.transferLeadership(move.target);
      logger[move.mayReturn ? 'warn' : 'info'](details, `Transferred leadership to ${move.target}`);
      this.check({ kind: 'moved', move, isDone: true });
    } catch (error) {
      logger.warn({ ...details, cause: String(error) }, 'Could not transfer leadership');
      this.check({ kind: 'moved', move, isDone: false });
    }
  }

  async #release(group: string): Promise<void> {
    const { consensus, state, logger } = this.#context;
    const { node, epoch } = state.group(group);
    logger.info({ node, epoch, group }, 'The active node is unreachable; ending its epoch');
    const kind = CommandKind.release;
    await consensus.propose(encodeCommand({ kind, group, node: node!, epoch, reason: 'lost' }));
  }
}
