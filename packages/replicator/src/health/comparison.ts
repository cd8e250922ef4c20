import type { Problem } from '../views/health.ts';
import type { NodeStatus } from '../views/status.ts';

/** The comparison of the members' rules and settings. */
export interface Comparison {
  /** Of this member's rules and settings, for its report. */
  readonly digest: string | undefined;
  readonly problems: readonly Problem[];
  /** Gets the status of each check, and the digests in the reports of the reachable members. */
  onStatus(status: NodeStatus, digestOf: (member: string) => string | undefined): void;
  /** Resolves when `problems` reflects what the members offer now. */
  compareNow(): Promise<void>;
  /** Whether `problems` has the differences of that firewall's present rules. */
  hasCompared(member: string): boolean;
}
