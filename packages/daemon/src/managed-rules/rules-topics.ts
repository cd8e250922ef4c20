import type { LocalRulesFiles } from '@raftwall/admin-api';
import { formats, type Topic, topic } from '@raftwall/replicator';
import type { Decision } from './decisions.ts';
import type { Findings } from './evidence/findings.ts';
import type { RulesChange } from './rules-keeper.ts';

/** The answer to a step of a change. */
export interface StepResult {
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

export interface CheckResult extends StepResult {
  /** A witness loads no rules. */
  readonly isFirewall: boolean;
  /** With this firewall's includes, it equals the confirmed ruleset, and the kernel has no drift. */
  readonly isSame: boolean;
  /** How the kernel differs from the confirmed ruleset, as `+ inet fw forward: tcp dport 22 accept`. */
  readonly drift: readonly string[];
}

export interface LoadRequest {
  readonly id: string;
  readonly firewalls: readonly string[];
  readonly forMs: number;
  readonly isJudged: boolean;
}

export interface WatchRequest {
  readonly id: string;
  readonly isForced: boolean;
  /** Without such a chain, the change cannot block VRRP or a routing protocol, and nobody waits for an advert. */
  readonly filtersOwnPackets: boolean;
}

export interface IncludesResult extends Pick<StepResult, 'errors'> {
  /** A packed list of `LocalFile`; null from a member that loads no rules. */
  readonly files: string | null;
}

/** A change that a firewall runs, and that is not confirmed. */
export interface Unconfirmed extends Omit<RulesChange, 'ruleset'> {
  readonly id: string;
  readonly firewalls: readonly string[];
  readonly leftMs: number;
}

function json<Request, Answer>(name: string): Topic<Request, Answer> {
  return topic(name, formats.json(), formats.json());
}

/** The steps of a change. They need no quorum, and those after `check` name the change by its id. */
export const rulesTopics = {
  listing: json<null, LocalRulesFiles>('rules-listing'),
  includes: json<RulesChange['ruleset'], IncludesResult>('rules-includes'),
  /** Release 0.6.0 has another name for it, so it cannot begin a change, which would have no evidence. */
  check: json<{ readonly change: RulesChange; readonly isDryRun: boolean }, CheckResult>(
    'rules-prepare',
  ),
  /** Measures what works before the change. */
  watch: json<WatchRequest, true>('rules-watch'),
  load: json<LoadRequest, StepResult>('rules-load'),
  judge: json<{ readonly id: string; readonly isLoaded: boolean }, Findings>('rules-judge'),
  decide: json<{ readonly id: string; readonly decision: Decision }, Decision>('rules-decide'),
  cancel: json<string, StepResult>('rules-cancel'),
  /** Follows a cancellation. */
  end: json<string, true>('rules-end'),
  state: json<null, { readonly unconfirmed: Unconfirmed | null }>('rules-state'),
  fetch: json<string, RulesChange['ruleset']>('rules-fetch'),
} as const;
