import type { NodeStatus, StoppedSessions } from '@raftwall/replicator';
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

/** How a change of the rules is made. */
export interface RulesOptions {
  readonly confirmWithinSeconds?: number;
  readonly confirm?: boolean;
  readonly force?: boolean;
  readonly message?: string;
  readonly dryRun?: boolean;
}

/** From `line` on, a text has the lines of `file` from `fileLine` on. Both count from 1. */
export interface RulesOrigin {
  readonly line: number;
  readonly file: string;
  readonly fileLine: number;
}

export interface RulesRequest extends RulesOptions {
  readonly text: string;
  readonly name?: string;
  readonly origins?: readonly RulesOrigin[];
}

export interface RulesRollbackRequest extends RulesOptions {
  readonly revision?: number;
}

export interface RulesResult extends SettingsResult {
  /** Unconfirmed rules were undone, and no revision was made. */
  readonly cancelled?: boolean;
  /** Present while the change needs a confirmation. */
  readonly secondsLeft?: number;
  readonly traffic?: readonly (Pick<
    StoppedSessions,
    'sessions' | 'stopped' | 'servers' | 'error'
  > & { readonly node: string })[];
  /** How the kernels differ from the confirmed ruleset. */
  readonly drift?: readonly {
    readonly members: readonly string[];
    readonly lines: readonly string[];
  }[];
}

export interface RulesRevision extends Omit<SettingsView, 'sections' | 'hasRules'> {
  readonly message: string | null;
}

/** The files that firewalls can include from their own disks. */
export interface LocalRulesFiles {
  readonly directory: string;
  /** Below the directory, on any reachable firewall. */
  readonly files: readonly string[];
}

export interface RulesView {
  readonly revision: number;
  /** null if that revision has no ruleset. */
  readonly text: string | null;
  readonly unconfirmed: NonNullable<NodeStatus['unconfirmedRules']> | null;
}

/** The changes reject with a `RefusalError`. */
export interface RulesPort {
  /** @param revision default: the newest */
  show(revision: number | undefined): Promise<RulesView>;
  history(): readonly RulesRevision[];
  localFiles(): Promise<LocalRulesFiles>;
  apply(request: RulesRequest, by: string): Promise<RulesResult>;
  rollback(request: RulesRollbackRequest, by: string): Promise<RulesResult>;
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
