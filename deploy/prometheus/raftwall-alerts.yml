# Alert rules for raftwall. Each links to its section in docs/operations/runbook.md or troubleshooting.md.
groups:
  - name: raftwall-availability
    rules:
      - alert: RaftwallDown
        expr: 'up{job="raftwall"} == 0'
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "raftwalld does not answer on {{ $labels.instance }}"
          description: "Prometheus could not scrape the daemon for 30 s. The kernel keeps forwarding, but this node cannot take over."
          runbook: docs/operations/runbook.md#raftwalldown
      - alert: RaftwallSessionsUnsafe
        # The nodes with a quorum decide, if there are any. Planned work and a trial are silent. Unproven sessions raise only a warning.
        expr: (min((raftwall_sessions_unproven == 1 or raftwall_sessions_safe) and raftwall_quorum == 1) or min(raftwall_sessions_safe)) == 0 unless max(raftwall_planned_changes) > 0 unless min(raftwall_trial unless raftwall_witness == 1) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "A failure now may lose sessions"
          description: "The verdict has not been safe for two minutes. `raftwall status` names the reason."
          runbook: docs/operations/runbook.md#raftwallsessionsunsafe
  - name: raftwall-raft
    rules:
      - alert: RaftwallLeaderChanges
        expr: increase(raftwall_raft_leader_changes_total[10m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "The leader changes too often, as seen by {{ $labels.instance }}"
          description: "More than five changes of leader in ten minutes: the network or a disk is slower than the election timeout."
          runbook: docs/operations/runbook.md#raftwallleaderchanges
      - alert: RaftwallCommitSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(raftwall_raft_proposal_seconds_bucket[5m]))) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Commits are slow on {{ $labels.instance }}"
          description: "The slowest 1 % of commits take more than 100 ms."
          runbook: docs/operations/runbook.md#raftwallcommitslow
      - alert: RaftwallLoopLate
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(raftwall_raft_loop_delay_seconds_bucket[5m]))) > 0.1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The main loop of {{ $labels.instance }} is late"
          description: "Timers run more than 100 ms late: the firewall is short of CPU, which delays replication and elections."
          runbook: docs/operations/runbook.md#raftwalllooplate
  - name: raftwall-storage
    rules:
      - alert: RaftwallDiskSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(raftwall_log_append_seconds_bucket[5m]))) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: "The slowest 1 % of log writes take more than 100 ms."
          runbook: docs/operations/runbook.md#raftwalldiskslow
      - alert: RaftwallSnapshotFailing
        expr: increase(raftwall_raft_snapshot_failures_total[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "Snapshots fail on {{ $labels.instance }}"
          description: "More than three snapshots or transfers failed in 15 minutes: the log cannot be compacted, or a member cannot catch up."
          runbook: docs/operations/runbook.md#raftwallsnapshotfailing
  - name: raftwall-table
    rules:
      - alert: RaftwallKernelLag
        # A witness has no kernel.
        expr: raftwall_applied_index - raftwall_kernel_index > 10000 and raftwall_witness == 0 unless raftwall_trial == 1
        for: 10s
        labels: { severity: warning }
        annotations:
          summary: "The kernel of {{ $labels.instance }} lags behind the table"
          description: "More than 10,000 entries are not in the kernel yet."
          runbook: docs/operations/runbook.md#raftwallkernellag
      - alert: RaftwallKernelNearlyFull
        expr: raftwall_kernel_entries / (raftwall_kernel_entries_max > 0) > 0.85
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The connection-tracking table of {{ $labels.instance }} is nearly full"
          description: "It is above 85 % of its limit. At 90 %, no more flows are injected and the node is not ready."
          runbook: docs/operations/runbook.md#raftwallkernelnearlyfull
      - alert: RaftwallKernelRefuses
        expr: 'sum by (instance) (rate(raftwall_kernel_failures_total{errno!="EEXIST",errno!="ENOENT"}[5m])) > 1'
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The kernel of {{ $labels.instance }} refuses commands"
          description: "More than one command per second fails with an error other than EEXIST or ENOENT."
          runbook: docs/operations/runbook.md#raftwallkernelrefuses
  - name: raftwall-capture
    rules:
      - alert: RaftwallUncommittedOld
        expr: raftwall_oldest_uncommitted_seconds > 2
        for: 5s
        labels: { severity: critical }
        annotations:
          summary: "Captured flows of {{ $labels.instance }} do not commit"
          description: "The oldest captured change has waited for more than 2 s."
          runbook: docs/operations/runbook.md#raftwalluncommittedold
      - alert: RaftwallOverruns
        expr: increase(raftwall_kernel_event_overruns_total[10m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "The kernel drops events on {{ $labels.instance }}"
          description: "More than three overruns in ten minutes. A resync repairs each of them, but costs CPU."
          runbook: docs/operations/runbook.md#raftwalloverruns
  # The rest is generated from the health registry by `npm run docs -w @raftwall/replicator`.
  - name: raftwall-problems
    rules:
      - alert: RaftwallNoQuorum
        expr: 'max by (instance) (raftwall_problem{code=~"no-quorum"})'
        for: 10s
        labels:
          severity: "critical"
        annotations:
          summary: "{{ $labels.instance }} has no quorum"
          description: "This node cannot commit new flows, so a failover can lose them. `raftwall status` shows each member's connection error."
          runbook: docs/operations/runbook.md#raftwallnoquorum
      - alert: RaftwallNoActiveNode
        expr: '(sum by (group) (raftwall_active) == 0 and on () max(raftwall_problem{code=~"no-active-node"})) or on () max(raftwall_problem{code=~"no-active-node"})'
        for: 30s
        labels:
          severity: "critical"
        annotations:
          summary: "No node is active"
          description: "Flows are not being replicated, so a failover now would lose the new ones."
          runbook: docs/operations/runbook.md#raftwallnoactivenode
      - alert: RaftwallNoStandby
        expr: 'max(raftwall_problem{code=~"no-standby"})'
        for: 60s
        labels:
          severity: "critical"
        annotations:
          summary: "No standby can take over"
          description: "Only the active node is ready. If it fails, established connections break."
          runbook: docs/operations/runbook.md#raftwallnostandby
      - alert: RaftwallCoverageLow
        expr: 'max(raftwall_problem{code=~"flows-not-replicated"} and raftwall_problem{severity="error"}) unless min(raftwall_trial + raftwall_witness) == 1'
        for: 5m
        labels:
          severity: "warning"
        annotations:
          summary: "Some flows would not survive a failover"
          description: "More than 1 % of the forwarded flows are not replicated. `raftwall doctor` names them."
          runbook: docs/operations/runbook.md#raftwallcoveragelow
      - alert: RaftwallSyncUnprotected
        expr: '(increase(raftwall_sync_unprotected_flows_total[5m]) > 0 and on (instance) max without (code, severity, member) (raftwall_problem{code=~"sync-unprotected"} unless on (instance, member) raftwall_member_reachable)) or on (instance) max without (code, severity, member) (raftwall_problem{code=~"sync-unprotected"} unless on (instance, member) raftwall_member_reachable)'
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.instance }} opened flows in mode sync before they were replicated"
          description: "A failover could have lost them. The reason is {{ $labels.reason }}."
          runbook: docs/operations/runbook.md#raftwallsyncunprotected
      - alert: RaftwallAsymmetricTraffic
        expr: 'max by (member, level) (label_replace(raftwall_problem{code=~"asymmetric-traffic|asymmetric-connections"}, "level", "$1", "severity", "(.*)"))'
        labels:
          severity: '{{ if eq $labels.level "error" }}critical{{ else }}warning{{ end }}'
        annotations:
          summary: "Asymmetric traffic passes {{ $labels.member }}, but replication.asymmetric is not set"
          description: "New sessions on such paths do not open. `raftwall status` names an example."
          runbook: docs/operations/runbook.md#raftwallasymmetrictraffic
      - alert: RaftwallNotReady
        expr: 'max without (code, severity, member) (raftwall_problem{code=~"not-ready|member-not-ready"} unless on (instance, member) raftwall_member_reachable)'
        for: 2m
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "Its kernel is not in sync with the table, or lacks capacity or rules. `raftwall status` names the reason."
          runbook: docs/operations/runbook.md#raftwallnotready
      - alert: RaftwallSplitVip
        expr: '(raftwall_split_vip == 1 and on () max without (code, severity, member) (raftwall_problem{code=~"split-brain"})) or on () max without (code, severity, member) (raftwall_problem{code=~"split-brain"})'
        for: 5s
        labels:
          severity: "critical"
        annotations:
          summary: "Split brain: two firewalls are VRRP MASTER"
          description: "{{ $labels.instance }} reports a second MASTER. VRRP advertisements are blocked."
          runbook: docs/operations/runbook.md#raftwallsplitvip
      - alert: RaftwallCertificateExpires
        expr: 'max without (code, severity, member) (raftwall_problem{code=~"certificate-expiring|certificate-expired"} unless on (instance, member) raftwall_member_reachable)'
        for: 1m
        labels:
          severity: "warning"
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 30 days, or has expired"
          description: "Members refuse each other without a valid one. Certificates that were issued together expire together."
          runbook: docs/operations/runbook.md#raftwallcertificateexpires
      - alert: RaftwallMemberUnreachable
        expr: 'max by (member) (raftwall_problem{code=~"member-unreachable"}) unless on (member) raftwall_member_reachable == 1'
        for: 30s
        labels:
          severity: "warning"
        annotations:
          summary: "No node can reach member {{ $labels.member }}"
          description: "Another failure may cost the quorum. `raftwall status` shows the connection error."
          runbook: docs/operations/runbook.md#raftwallmemberunreachable
      - alert: RaftwallTablesDiffer
        expr: 'max without (code, severity, member) (raftwall_problem{code=~"tables-differ"} unless on (instance, member) raftwall_member_reachable)'
        labels:
          severity: "critical"
        annotations:
          summary: "The table of {{ $labels.instance }} differs from that of the active node"
          description: "Two members have different tables at the same log index. This is a bug, or faulty memory."
          runbook: docs/operations/runbook.md#raftwalltablesdiffer
      - alert: RaftwallTableFull
        expr: '(increase(raftwall_capture_table_full_total[5m]) > 0 and on () max without (code, severity, member) (max_over_time(raftwall_problem{code=~"table-full"}[5m]))) or on () max without (code, severity, member) (max_over_time(raftwall_problem{code=~"table-full"}[5m]))'
        labels:
          severity: "critical"
        annotations:
          summary: "The flow table is full on {{ $labels.instance }}"
          description: "New flows are not replicated, so a failover would lose them. They are added when others have closed."
          runbook: docs/operations/runbook.md#raftwalltablefull
      - alert: RaftwallTableNearlyFull
        expr: 'max without (code, severity, member) (raftwall_problem{code=~"table-nearly-full"})'
        for: 1m
        labels:
          severity: "warning"
        annotations:
          summary: "The flow table is nearly full on {{ $labels.instance }}"
          description: "It is above 85 % of its limit. At the limit, new flows are not replicated."
          runbook: docs/operations/runbook.md#raftwalltablenearlyfull
      - alert: RaftwallProblem
        expr: 'max by (code, member, level) (label_replace(raftwall_problem{code!~"no-quorum|member-unreachable|no-active-node|no-standby|not-ready|member-not-ready|split-brain|flows-not-replicated|table-nearly-full|table-full|tables-differ|asymmetric-traffic|asymmetric-connections|sync-unprotected|certificate-expiring|certificate-expired"}, "level", "$1", "severity", "(.*)"))'
        for: 1m
        labels:
          severity: '{{ if eq $labels.level "error" }}critical{{ else }}warning{{ end }}'
        annotations:
          summary: '{{ or $labels.member "The cluster" }} has the problem {{ $labels.code }}'
          description: "`raftwall status` shows the cause and the remedy."
          runbook: docs/operations/troubleshooting.md#{{ $labels.code }}
