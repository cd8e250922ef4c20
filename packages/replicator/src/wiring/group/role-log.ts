import type { NodeContext } from '../../cluster/log/node-context.ts';
import { roleTexts } from '../../cluster/role/role-texts.ts';
import type { Role, RoleOptions } from '../../cluster/role/state.ts';

/** Logs the changes of a node's role and readiness in one traffic group. */
export class RoleLog {
  readonly #options: RoleOptions;
  readonly #context: NodeContext;
  readonly #notReadyReason: () => string | null;
  /** When to log that the node is still not ready. */
  #overdueAtMs = Number.POSITIVE_INFINITY;

  constructor(options: RoleOptions, context: NodeContext, notReadyReason: () => string | null) {
    this.#options = options;
    this.#context = context;
    this.#notReadyReason = notReadyReason;
  }

  awaitReadiness(): void {
    if (!this.#options.writesKernel) return;
    this.#overdueAtMs = this.#context.clock.nowMs() + this.#options.readiness.deadlineMs;
  }

  check(): void {
    const { clock, logger } = this.#context;
    if (clock.nowMs() < this.#overdueAtMs) return;
    this.#overdueAtMs = Number.POSITIVE_INFINITY;
    const reason = this.#notReadyReason();
    logger.warn({ reason }, `This node is still not ready: ${reason}`);
  }

  onRole(from: Role, to: Role): void {
    const { logger, state } = this.#context;
    const { node, group } = this.#options;
    const { node: active, epoch } = state.group(group);
    const details = { role: to.name, from: from.name, epoch, group };
    if (to.name === 'fenced' && active !== null && active !== node) {
      logger.warn({ ...details, active }, `This node is MASTER, but ${active} is the active node`);
    } else logger.info(details, roleTexts[to.name]);
  }

  onReady(ready: boolean): void {
    const { events, logger } = this.#context;
    const { group } = this.#options;
    if (ready) this.#overdueAtMs = Number.POSITIVE_INFINITY;
    else this.awaitReadiness();
    events.add('ready', ready ? 'ready' : 'not ready', { group });
    const reason = this.#notReadyReason();
    logger.info(
      { ready, reason, group },
      ready ? 'This node is ready' : `This node is not ready: ${reason}`,
    );
  }

  onLeaseExpired(): void {
    const { leaseMs } = this.#options.activity;
    this.#context.logger.warn(
      { leaseMs, group: this.#options.group },
      `No quorum has answered this leader for ${leaseMs} ms, so the mode strict releases its VIPs. Check the CPU load and the links to the other members.`,
    );
  }
}
