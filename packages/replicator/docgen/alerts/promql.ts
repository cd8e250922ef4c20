/** Names repeat between clusters, and addresses can too. So every aggregation and every match has these labels. */
export const cluster = 'job, cluster';
export const target = `${cluster}, instance`;
export const member = `${cluster}, member`;

/** A Prometheus alert. */
export interface AlertKind {
  /** Chooses the labels, by which operators route the alert. */
  readonly expression: string;
  readonly for?: string;
  readonly severity: string;
  readonly summary: string;
  readonly description: string;
  /** Its place on the troubleshooting page. Default: its own section, or else the entry of its first problem. */
  readonly anchor?: string;
}

/** Adds the label `member` to the series of a scrape target. */
export function named(series: string): string {
  return `(${series}) * on (${target}) group_left (member) raftwall:target`;
}

/** For series that have the label `member`. */
export function exceptMaintenance(series: string): string {
  return `${series} unless on (${member}) raftwall:maintenance`;
}

/** A member that is down or was cut off causes these on the other one of a pair, and they last for minutes. */
const lateEffects = 'sync-unprotected|queue-overflow|held-packets-late';

/** The recording rules, in the order in which they need each other. */
export const records: Readonly<Record<string, { comment: string; expression: string }>> = {
  'raftwall:member_seen:timestamp': {
    comment: 'Remembers the member behind a target while that is down.',
    expression: `topk by (${target}) (1, max by (${target}, member) (timestamp(raftwall_node_info) or last_over_time(raftwall:member_seen:timestamp[1h]))) and on (${target}) up`,
  },
  'raftwall:target': {
    comment:
      "1 for each target, with its member's name. One that has never reported a name has its address.",
    expression: `group by (${target}, member) (raftwall:member_seen:timestamp) or on (${target}) label_replace(group by (${target}) (up{job="raftwall"} or raftwall_quorum), "member", "$1", "instance", "(.*)")`,
  },
  'raftwall:down': {
    comment: 'The targets that Prometheus cannot scrape.',
    expression: named('up == 0'),
  },
  'raftwall:maintenance': {
    comment:
      'The members under `raftwall drain --for`. The minute lets Prometheus scrape one that is back.',
    expression: `group by (${member}) (max_over_time(raftwall_maintenance_remaining_seconds[1m]))`,
  },
  'raftwall:minority': {
    comment: 'The members that have no quorum because another member is missing.',
    expression: `group by (${member}) (${named(`raftwall_quorum == 0 and on (${target}) raftwall_member_reachable == 0`)})`,
  },
  'raftwall:cause': {
    comment:
      'The problems that raise alerts. The value is 1 if sessions are at risk. A member of 0.5.0 does not report which problems are causes.',
    expression: `(raftwall_root_problem or (raftwall_problem * 0 unless on (${target}) raftwall_node_info)) unless (raftwall_problem{code=~"${lateEffects}"} and on (${member}) max_over_time(raftwall:minority[6m]))`,
  },
};
