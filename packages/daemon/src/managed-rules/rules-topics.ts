import { formats, type StoppedSessions, type Topic, topic } from '@raftwall/replicator';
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

/** A change that a firewall runs, and that is not confirmed. */
export interface Unconfirmed extends Omit<RulesChange, 'ruleset'> {
  readonly id: string;
  readonly firewalls: readonly string[];
  readonly leftMs: number;
}

function json<Request, Answer>(name: string): Topic<Request, Answer> {
  return topic(name, formats.json(), formats.json());
}

/** The steps of a change. They need no quorum, and each but the first names the change by its id. */
export const rulesTopics = {
  check: json<{ readonly change: RulesChange; readonly isDryRun: boolean }, CheckResult>(
    'rules-check',
  ),
  /** Chooses the live sessions by which the change is judged. */
  sample: json<string, true>('rules-sample'),
  load: json<LoadRequest, StepResult>('rules-load'),
  judge: json<string, StoppedSessions>('rules-judge'),
  cancel: json<string, StepResult>('rules-cancel'),
  state: json<null, { readonly unconfirmed: Unconfirmed | null }>('rules-state'),
  fetch: json<string, RulesChange['ruleset']>('rules-fetch'),
} as const;
