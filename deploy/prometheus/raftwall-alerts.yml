# Alert rules for raftwall. docs/operations/runbook.md has a section for each.
groups:
  - name: raftwall-availability
    rules:
      - alert: RaftwallDown
        expr: 'up{job="raftwall"} == 0'
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "raftwalld does not answer on {{ $labels.instance }}"
          description: "Prometheus could not scrape the daemon for 30 s. The kernel goes on forwarding, and this node is no standby."
          runbook: docs/operations/runbook.md#raftwalldown
      - alert: RaftwallNoQuorum
        expr: max by (instance) (raftwall_quorum) == 0
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is not in contact with a quorum"
          description: "Nothing commits on this side. What happens to flows now reaches no other node."
          runbook: docs/operations/runbook.md#raftwallnoquorum
      - alert: RaftwallNoActiveNode
        expr: sum by (group) (raftwall_active) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "No node is active"
          description: "Nobody's kernel feeds the table: a failover now would lose what has changed since."
          runbook: docs/operations/runbook.md#raftwallnoactivenode
      - alert: RaftwallNoStandby
        expr: sum(raftwall_ready) - max(sum by (group) (raftwall_active)) < 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "No standby could take over"
          description: "Only the active node is ready. If it fails, established connections break."
          runbook: docs/operations/runbook.md#raftwallnostandby
      - alert: RaftwallCoverageLow
        expr: max(raftwall_coverage_ratio) < 0.99
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Some flows would not survive a failover"
          description: "Less than 99 % of the forwarded flows are on a ready standby. `raftwall doctor` names the others."
          runbook: docs/operations/runbook.md#raftwallcoveragelow
      - alert: RaftwallSyncUnprotected
        expr: increase(raftwall_sync_unprotected_flows_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} opened flows in mode sync before they were committed"
          description: "A failover could have lost them. The reason is {{ $labels.reason }}."
          runbook: docs/operations/runbook.md#raftwallsyncunprotected
      - alert: RaftwallNotReady
        expr: raftwall_ready == 0 and raftwall_witness == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "Its kernel is not level with the table, or lacks room or hooks. `raftwall status` names the reason."
          runbook: docs/operations/runbook.md#raftwallnotready
      - alert: RaftwallSplitVip
        expr: raftwall_split_vip == 1
        for: 5s
        labels: { severity: critical }
        annotations:
          summary: "Two nodes are VRRP masters"
          description: "{{ $labels.instance }} is MASTER while another node holds the epoch. VRRP's advertisements do not get through."
          runbook: docs/operations/runbook.md#raftwallsplitvip
      - alert: RaftwallCertificateExpires
        # 0: the node has no certificates.
        expr: (raftwall_certificate_end_timestamp_seconds > 0) - time() < 30 * 86400
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A certificate of {{ $labels.instance }} ends within 30 days, or has ended"
          description: "Without a valid one members refuse each other. Certificates that were made together end together, on all nodes."
          runbook: docs/operations/runbook.md#raftwallcertificateexpires
  - name: raftwall-raft
    rules:
      - alert: RaftwallMemberUnreachable
        expr: max by (member) (raftwall_member_reachable) == 0
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "Nobody reaches member {{ $labels.member }}"
          description: "No node is in contact with this member. One more that fails may cost the quorum."
          runbook: docs/operations/runbook.md#raftwallmemberunreachable
      - alert: RaftwallLeaderChanges
        expr: increase(raftwall_raft_leader_changes_total[10m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "Leadership moves too often, seen by {{ $labels.instance }}"
          description: "More than five changes of leader in ten minutes: the network or a disk is slower than the election timeout."
          runbook: docs/operations/runbook.md#raftwallleaderchanges
      - alert: RaftwallCommitSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(raftwall_raft_proposal_seconds_bucket[5m]))) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Commits are slow on {{ $labels.instance }}"
          description: "The slowest hundredth of proposals takes more than 100 ms."
          runbook: docs/operations/runbook.md#raftwallcommitslow
      - alert: RaftwallLoopLate
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(raftwall_raft_loop_delay_seconds_bucket[5m]))) > 0.1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The main loop of {{ $labels.instance }} is late"
          description: "Timers run more than 100 ms late: the machine is short of CPU, and elections are forgone."
          runbook: docs/operations/runbook.md#raftwalllooplate
  - name: raftwall-storage
    rules:
      - alert: RaftwallDiskSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(raftwall_log_append_seconds_bucket[5m]))) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: "The slowest hundredth of appends takes more than 100 ms to be durable."
          runbook: docs/operations/runbook.md#raftwalldiskslow
      - alert: RaftwallSnapshotFailing
        expr: increase(raftwall_raft_snapshot_failures_total[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "Snapshots fail on {{ $labels.instance }}"
          description: "More than three snapshots or transfers failed in 15 minutes: the log cannot be cut, or a member does not catch up."
          runbook: docs/operations/runbook.md#raftwallsnapshotfailing
  - name: raftwall-table
    rules:
      - alert: RaftwallTablesDiffer
        expr: increase(raftwall_table_digests_different_total[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "The table of {{ $labels.instance }} differs from that of the active node"
          description: "At one log index two members have different tables. That must not happen."
          runbook: docs/operations/runbook.md#raftwalltablesdiffer
      - alert: RaftwallKernelLag
        # A witness has no kernel.
        expr: raftwall_applied_index - raftwall_kernel_index > 10000 and raftwall_witness == 0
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
          description: "Over 85 % of its limit; at 90 % nothing more is brought into it and the node is not ready."
          runbook: docs/operations/runbook.md#raftwallkernelnearlyfull
      - alert: RaftwallTableFull
        expr: increase(raftwall_capture_table_full_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "The flow table is full on {{ $labels.instance }}"
          description: "New flows are not replicated and would end with a failover. They are taken in when others have ended."
          runbook: docs/operations/runbook.md#raftwalltablefull
      - alert: RaftwallTableNearlyFull
        expr: raftwall_flows / raftwall_flows_max > 0.85
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The flow table is nearly full on {{ $labels.instance }}"
          description: "Over 85 % of the limit that the members agreed on; at the limit new flows are not replicated."
          runbook: docs/operations/runbook.md#raftwalltablenearlyfull
      - alert: RaftwallKernelRefuses
        expr: 'sum by (instance) (rate(raftwall_kernel_failures_total{errno!="EEXIST",errno!="ENOENT"}[5m])) > 1'
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The kernel of {{ $labels.instance }} refuses commands"
          description: "More than one command a second fails for another reason than that the entry is there or gone."
          runbook: docs/operations/runbook.md#raftwallkernelrefuses
  - name: raftwall-capture
    rules:
      - alert: RaftwallUncommittedOld
        expr: raftwall_oldest_uncommitted_seconds > 2
        for: 5s
        labels: { severity: critical }
        annotations:
          summary: "Captured flows of {{ $labels.instance }} do not commit"
          description: "The oldest captured operation waits for more than 2 s."
          runbook: docs/operations/runbook.md#raftwalluncommittedold
      - alert: RaftwallOverruns
        expr: increase(raftwall_kernel_event_overruns_total[10m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "The kernel drops events on {{ $labels.instance }}"
          description: "More than three overruns in ten minutes. Nothing is lost for good, since each is followed by a comparison, but those cost CPU."
          runbook: docs/operations/runbook.md#raftwalloverruns
