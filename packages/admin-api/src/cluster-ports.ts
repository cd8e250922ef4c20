import type { StoppedSessions } from '@raftwall/replicator';
import type { Timeline, TimelineQuery } from './timeline-port.ts';

/** One revision of the cluster settings. */
export interface SettingsView {
  readonly revision: number;
  readonly atMs: number;
  readonly by: string;
  readonly summary: string;
  readonly sections: Readonly<Record<string, unknown>>;
  readonly hasRules?: boolean;
}

/** One section as these members run it, and as they will. */
export interface SettingsDifference {
  readonly section: string;
  readonly members: readonly string[];
  readonly before: unknown;
  readonly after: unknown;
}

export interface SettingsResult {
  readonly revision: number;
  readonly changed: boolean;
  readonly committed: boolean;
  /** Unconfirmed rules were undone, and no revision was made. */
  readonly cancelled?: boolean;
  readonly sections: readonly string[];
  readonly differences: readonly SettingsDifference[];
  readonly warnings: readonly string[];
  readonly members: readonly {
    readonly id: string;
    readonly reachable: boolean;
    readonly error: string | null;
  }[];
}

/** The changes reject with a `RefusalError`. */
export interface SettingsPort {
  history(): readonly SettingsView[];
  apply(text: string, by: string, isDryRun: boolean): Promise<SettingsResult>;
  rollback(revision: number | undefined, by: string, isDryRun: boolean): Promise<SettingsResult>;
}

export interface RulesRequest {
  readonly text: string;
  readonly name?: string;
  readonly confirmWithinSeconds?: number;
  readonly confirm?: boolean;
  readonly dryRun?: boolean;
}

/** The last two fields are present while the change needs a confirmation. */
export interface RulesResult extends SettingsResult {
  readonly secondsLeft?: number;
  readonly traffic?: readonly (StoppedSessions & { readonly node: string })[];
}

export interface RulesView {
  readonly revision: number;
  /** null if that revision has no ruleset. */
  readonly text: string | null;
  readonly unconfirmed: { readonly by: string; readonly secondsLeft: number } | null;
}

/** The changes reject with a `RefusalError`. */
export interface RulesPort {
  /** @param revision default: the newest */
  show(revision: number | undefined): Promise<RulesView>;
  apply(request: RulesRequest, by: string): Promise<RulesResult>;
  confirm(by: string): Promise<RulesResult>;
  cancel(): Promise<RulesResult>;
}

/** One member's part of a bug report. */
export interface MemberReport {
  readonly id: string;
  readonly files: Readonly<Record<string, string>>;
  readonly error: string | null;
}

/** What the dashboard's charts need of one moment. */
export interface ChartSample {
  readonly ageMs: number;
  readonly metrics: string;
  readonly flows: number;
  readonly commitIndex: number;
  readonly kernelIndex: number;
}

/** What raftwalld costs on one firewall, over the last `seconds`. */
export interface TrialMember {
  readonly id: string;
  readonly seconds: number;
  /** Of one core. */
  readonly cpuShare: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
  readonly writtenBytesPerSecond: number;
  /** It had a trial, or has a conntrackd.conf. */
  readonly canAbort: boolean;
  /** The VRRP priorities that it has chosen, for `trial accept` on the next firewall. */
  readonly priorities: string;
}

/** Without one of these, its routes refuse or are empty. */
export interface ClusterPorts {
  readonly settings?: SettingsPort | undefined;
  readonly rules?: RulesPort | undefined;
  readonly bugReport?: (() => Promise<readonly MemberReport[]>) | undefined;
  readonly trial?: (() => Promise<readonly TrialMember[]>) | undefined;
  readonly timeline?: ((query: Required<TimelineQuery>) => Promise<Timeline>) | undefined;
  readonly charts?: { samples(): readonly ChartSample[] } | undefined;
}
