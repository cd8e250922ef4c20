rule_files: [raftwall-alerts.yml]
evaluation_interval: 30s
tests:
  - name: RaftwallDown fires
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallDown
        exp_alerts:
          - exp_labels: { severity: critical, job: raftwall, instance: fw1 }
            exp_annotations:
              summary: "raftwalld does not answer on fw1"
              description: "Prometheus could not scrape the daemon for 30 s. The kernel keeps forwarding, but this node cannot take over."
              runbook: docs/operations/runbook.md#raftwalldown
  - name: RaftwallDown is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",instance="fw1"}', values: "1x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallDown, exp_alerts: [] }
  - name: RaftwallNoQuorum fires
    interval: 30s
    input_series:
      - series: 'raftwall_problem{instance="fw1",code="no-quorum",severity="error"}'
        values: "1x40"
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallNoQuorum
        exp_alerts:
          - exp_labels: { severity: critical, instance: fw1 }
            exp_annotations:
              summary: "fw1 has no quorum"
              description: "This node cannot commit new flows, so a failover can lose them. `raftwall status` shows each member's connection error."
              runbook: docs/operations/runbook.md#raftwallnoquorum
  - name: RaftwallNoQuorum is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_quorum{instance="fw1"}', values: "1x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallNoQuorum, exp_alerts: [] }
  - name: RaftwallNoActiveNode fires
    interval: 30s
    input_series:
      - { series: 'raftwall_active{group="default",instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_active{group="default",instance="fw2"}', values: "0x40" }
      - series: 'raftwall_problem{instance="fw1",code="no-active-node",severity="error"}'
        values: "1x40"
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallNoActiveNode
        exp_alerts:
          - exp_labels: { group: default, severity: critical }
            exp_annotations:
              summary: "No node is active"
              description: "Flows are not being replicated, so a failover now would lose the new ones."
              runbook: docs/operations/runbook.md#raftwallnoactivenode
  - name: RaftwallNoActiveNode is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_active{group="default",instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_active{group="default",instance="fw2"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallNoActiveNode, exp_alerts: [] }
  - name: RaftwallNoStandby fires
    interval: 30s
    input_series:
      - series: 'raftwall_problem{instance="fw1",code="no-standby",severity="error"}'
        values: "1x40"
      - series: 'raftwall_problem{instance="fw2",code="no-standby",severity="error"}'
        values: "1x40"
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallNoStandby
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "No standby can take over"
              description: "Only the active node is ready. If it fails, established connections break."
              runbook: docs/operations/runbook.md#raftwallnostandby
  - name: RaftwallNoStandby is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_ready{instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_ready{instance="fw2"}', values: "1x40" }
      - { series: 'raftwall_active{group="default",instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_active{group="default",instance="fw2"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallNoStandby, exp_alerts: [] }
  - name: RaftwallCoverageLow fires
    interval: 30s
    input_series:
      - series: 'raftwall_problem{instance="fw1",code="flows-not-replicated",severity="error"}'
        values: "1x40"
      - { series: 'raftwall_planned_changes{instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallCoverageLow
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Some flows would not survive a failover"
              description: "More than 1 % of the forwarded flows are not replicated. `raftwall doctor` names them."
              runbook: docs/operations/runbook.md#raftwallcoveragelow
  - name: RaftwallCoverageLow is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_coverage_ratio{instance="fw1"}', values: "1x14 0 1x25" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallCoverageLow, exp_alerts: [] }
  - name: RaftwallSyncUnprotected fires
    interval: 30s
    input_series:
      - {
          series: 'raftwall_sync_unprotected_flows_total{instance="fw1",reason="deadline"}',
          values: "0x17 1x22",
        }
      - series: 'raftwall_problem{instance="fw1",code="sync-unprotected",severity="warning",member="fw1"}'
        values: "1x40"
      - series: 'raftwall_problem{instance="fw2",code="sync-unprotected",severity="warning",member="fw1"}'
        values: "1x40"
      - { series: 'raftwall_member_reachable{instance="fw2",member="fw1"}', values: "1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallSyncUnprotected
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1, reason: deadline }
            exp_annotations:
              summary: "fw1 opened flows in mode sync before they were replicated"
              description: "A failover could have lost them. The reason is deadline."
              runbook: docs/operations/runbook.md#raftwallsyncunprotected
  - name: RaftwallSyncUnprotected is silent on a healthy cluster
    interval: 30s
    input_series:
      - {
          series: 'raftwall_sync_unprotected_flows_total{instance="fw1",reason="deadline"}',
          values: "3x40",
        }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallSyncUnprotected, exp_alerts: [] }
  - name: RaftwallAsymmetricTraffic fires
    interval: 30s
    input_series:
      - {
          series: 'raftwall_problem{instance="fw1",code="asymmetric-traffic",severity="error",member="fw2"}',
          values: "1x40",
        }
      - {
          series: 'raftwall_problem{instance="fw2",code="asymmetric-traffic",severity="error",member="fw2"}',
          values: "1x40",
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallAsymmetricTraffic
        exp_alerts:
          - exp_labels: { severity: critical, level: error, member: fw2 }
            exp_annotations:
              summary: "Asymmetric traffic passes fw2, but replication.asymmetric is not set"
              description: "New sessions on such paths do not open. `raftwall status` names an example."
              runbook: docs/operations/runbook.md#raftwallasymmetrictraffic
  - name: RaftwallAsymmetricTraffic is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_forwarding{instance="fw2"}', values: "1x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallAsymmetricTraffic, exp_alerts: [] }
  - name: RaftwallNotReady fires
    interval: 30s
    input_series:
      - series: 'raftwall_problem{instance="fw1",code="not-ready",severity="error",member="fw1"}'
        values: "1x40"
      - series: 'raftwall_problem{instance="fw2",code="member-not-ready",severity="error",member="fw1"}'
        values: "1x40"
      - { series: 'raftwall_member_reachable{instance="fw2",member="fw1"}', values: "1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallNotReady
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "fw1 is not ready"
              description: "Its kernel is not in sync with the table, or lacks capacity or rules. `raftwall status` names the reason."
              runbook: docs/operations/runbook.md#raftwallnotready
  - name: RaftwallNotReady is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_ready{instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_witness{instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallNotReady, exp_alerts: [] }
  - name: RaftwallSplitVip fires
    interval: 30s
    input_series:
      - { series: 'raftwall_split_vip{group="default",instance="fw1"}', values: "1x40" }
      - series: 'raftwall_problem{instance="fw1",code="split-brain",severity="error"}'
        values: "1x40"
      - series: 'raftwall_problem{instance="fw2",code="split-brain",severity="error"}'
        values: "1x40"
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallSplitVip
        exp_alerts:
          - exp_labels: { group: default, severity: critical, instance: fw1 }
            exp_annotations:
              summary: "Split brain: two firewalls are VRRP MASTER"
              description: "fw1 reports a second MASTER. VRRP advertisements are blocked."
              runbook: docs/operations/runbook.md#raftwallsplitvip
  - name: RaftwallSplitVip is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_split_vip{group="default",instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallSplitVip, exp_alerts: [] }
  - name: RaftwallCertificateExpires fires
    interval: 30s
    input_series:
      - series: 'raftwall_problem{instance="fw1",code="certificate-expiring",severity="warning",member="fw1"}'
        values: "1x40"
      - series: 'raftwall_problem{instance="fw2",code="certificate-expiring",severity="warning",member="fw1"}'
        values: "1x40"
      - { series: 'raftwall_member_reachable{instance="fw2",member="fw1"}', values: "1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "A certificate of fw1 expires within 30 days, or has expired"
              description: "Members refuse each other without a valid one. Certificates that were issued together expire together."
              runbook: docs/operations/runbook.md#raftwallcertificateexpires
  - name: RaftwallCertificateExpires is silent on a healthy cluster
    interval: 30s
    input_series:
      - {
          series: 'raftwall_certificate_end_timestamp_seconds{instance="fw1"}',
          values: "71280000x40",
        }
      - { series: 'raftwall_certificate_end_timestamp_seconds{instance="without"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallCertificateExpires, exp_alerts: [] }
  - name: RaftwallMemberUnreachable fires
    interval: 30s
    input_series:
      # fw3 is cut off and alive: it reaches nobody either.
      - { series: 'raftwall_member_reachable{instance="fw1",member="fw2"}', values: "1x40" }
      - { series: 'raftwall_member_reachable{instance="fw1",member="fw3"}', values: "0x40" }
      - { series: 'raftwall_member_reachable{instance="fw2",member="fw1"}', values: "1x40" }
      - { series: 'raftwall_member_reachable{instance="fw2",member="fw3"}', values: "0x40" }
      - { series: 'raftwall_member_reachable{instance="fw3",member="fw1"}', values: "0x40" }
      - { series: 'raftwall_member_reachable{instance="fw3",member="fw2"}', values: "0x40" }
      - series: 'raftwall_problem{instance="fw1",code="member-unreachable",severity="error",member="fw3"}'
        values: "1x40"
      - series: 'raftwall_problem{instance="fw3",code="member-unreachable",severity="error",member="fw1"}'
        values: "1x40"
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallMemberUnreachable
        exp_alerts:
          - exp_labels: { severity: warning, member: fw3 }
            exp_annotations:
              summary: "No node can reach member fw3"
              description: "Another failure may cost the quorum. `raftwall status` shows the connection error."
              runbook: docs/operations/runbook.md#raftwallmemberunreachable
  - name: RaftwallMemberUnreachable is silent on a healthy cluster
    interval: 30s
    input_series:
      # One link is down, and fw3 is reached by the other.
      - { series: 'raftwall_member_reachable{instance="fw1",member="fw3"}', values: "0x40" }
      - { series: 'raftwall_member_reachable{instance="fw2",member="fw3"}', values: "1x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallMemberUnreachable, exp_alerts: [] }
  - name: RaftwallLeaderChanges fires
    interval: 30s
    input_series:
      - { series: 'raftwall_raft_leader_changes_total{instance="fw1"}', values: "0+1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallLeaderChanges
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "The leader changes too often, as seen by fw1"
              description: "More than five changes of leader in ten minutes: the network or a disk is slower than the election timeout."
              runbook: docs/operations/runbook.md#raftwallleaderchanges
  - name: RaftwallLeaderChanges is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_raft_leader_changes_total{instance="fw1"}', values: "3x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallLeaderChanges, exp_alerts: [] }
  - name: RaftwallCommitSlow fires
    interval: 30s
    input_series:
      - { series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1",le="0.1"}', values: "0x40" }
      - {
          series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1",le="0.25"}',
          values: "0+10x40",
        }
      - {
          series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1",le="+Inf"}',
          values: "0+10x40",
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallCommitSlow
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "Commits are slow on fw1"
              description: "The slowest 1 % of commits take more than 100 ms."
              runbook: docs/operations/runbook.md#raftwallcommitslow
  - name: RaftwallCommitSlow is silent on a healthy cluster
    interval: 30s
    input_series:
      - {
          series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1",le="0.1"}',
          values: "0+10x40",
        }
      - {
          series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1",le="0.25"}',
          values: "0+10x40",
        }
      - {
          series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1",le="+Inf"}',
          values: "0+10x40",
        }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallCommitSlow, exp_alerts: [] }
  - name: RaftwallLoopLate fires
    interval: 30s
    input_series:
      - {
          series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1",le="0.1"}',
          values: "0x40",
        }
      - {
          series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1",le="0.25"}',
          values: "0+10x40",
        }
      - {
          series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1",le="+Inf"}',
          values: "0+10x40",
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallLoopLate
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "The main loop of fw1 is late"
              description: "Timers run more than 100 ms late: the firewall is short of CPU, which delays replication and elections."
              runbook: docs/operations/runbook.md#raftwalllooplate
  - name: RaftwallLoopLate is silent on a healthy cluster
    interval: 30s
    input_series:
      - {
          series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1",le="0.1"}',
          values: "0+10x40",
        }
      - {
          series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1",le="0.25"}',
          values: "0+10x40",
        }
      - {
          series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1",le="+Inf"}',
          values: "0+10x40",
        }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallLoopLate, exp_alerts: [] }
  - name: RaftwallDiskSlow fires
    interval: 30s
    input_series:
      - { series: 'raftwall_log_append_seconds_bucket{instance="fw1",le="0.1"}', values: "0x40" }
      - {
          series: 'raftwall_log_append_seconds_bucket{instance="fw1",le="0.25"}',
          values: "0+10x40",
        }
      - {
          series: 'raftwall_log_append_seconds_bucket{instance="fw1",le="+Inf"}',
          values: "0+10x40",
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallDiskSlow
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "The disk of fw1 is slow"
              description: "The slowest 1 % of log writes take more than 100 ms."
              runbook: docs/operations/runbook.md#raftwalldiskslow
  - name: RaftwallDiskSlow is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_log_append_seconds_bucket{instance="fw1",le="0.1"}', values: "0+10x40" }
      - {
          series: 'raftwall_log_append_seconds_bucket{instance="fw1",le="0.25"}',
          values: "0+10x40",
        }
      - {
          series: 'raftwall_log_append_seconds_bucket{instance="fw1",le="+Inf"}',
          values: "0+10x40",
        }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallDiskSlow, exp_alerts: [] }
  - name: RaftwallSnapshotFailing fires
    interval: 30s
    input_series:
      - { series: 'raftwall_raft_snapshot_failures_total{instance="fw1"}', values: "0+1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallSnapshotFailing
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "Snapshots fail on fw1"
              description: "More than three snapshots or transfers failed in 15 minutes: the log cannot be compacted, or a member cannot catch up."
              runbook: docs/operations/runbook.md#raftwallsnapshotfailing
  - name: RaftwallSnapshotFailing is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_raft_snapshot_failures_total{instance="fw1"}', values: "3x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallSnapshotFailing, exp_alerts: [] }
  - name: RaftwallTablesDiffer fires
    interval: 30s
    input_series:
      - series: 'raftwall_problem{instance="fw1",code="tables-differ",severity="error",member="fw1"}'
        values: "1x40"
      - series: 'raftwall_problem{instance="fw2",code="tables-differ",severity="error",member="fw1"}'
        values: "1x40"
      - { series: 'raftwall_member_reachable{instance="fw2",member="fw1"}', values: "1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallTablesDiffer
        exp_alerts:
          - exp_labels: { severity: critical, instance: fw1 }
            exp_annotations:
              summary: "The table of fw1 differs from that of the active node"
              description: "Two members have different tables at the same log index. This is a bug, or faulty memory."
              runbook: docs/operations/runbook.md#raftwalltablesdiffer
  - name: RaftwallTablesDiffer is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_table_digests_different_total{instance="fw1"}', values: "3x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallTablesDiffer, exp_alerts: [] }
  - name: RaftwallKernelLag fires
    interval: 30s
    input_series:
      - { series: 'raftwall_applied_index{instance="fw1"}', values: "20000x40" }
      - { series: 'raftwall_kernel_index{instance="fw1"}', values: "5000x40" }
      - { series: 'raftwall_witness{instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallKernelLag
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "The kernel of fw1 lags behind the table"
              description: "More than 10,000 entries are not in the kernel yet."
              runbook: docs/operations/runbook.md#raftwallkernellag
  - name: RaftwallKernelLag is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_applied_index{instance="fw1"}', values: "20000x40" }
      - { series: 'raftwall_kernel_index{instance="fw1"}', values: "19990x40" }
      - { series: 'raftwall_witness{instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallKernelLag, exp_alerts: [] }
  - name: RaftwallKernelLag is silent about a witness
    interval: 30s
    input_series:
      - { series: 'raftwall_applied_index{instance="fw3"}', values: "20000x40" }
      - { series: 'raftwall_kernel_index{instance="fw3"}', values: "0x40" }
      - { series: 'raftwall_witness{instance="fw3"}', values: "1x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallKernelLag, exp_alerts: [] }
  - name: RaftwallKernelNearlyFull fires
    interval: 30s
    input_series:
      - { series: 'raftwall_kernel_entries{instance="fw1"}', values: "90x40" }
      - { series: 'raftwall_kernel_entries_max{instance="fw1"}', values: "100x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallKernelNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "The connection-tracking table of fw1 is nearly full"
              description: "It is above 85 % of its limit. At 90 %, no more flows are injected and the node is not ready."
              runbook: docs/operations/runbook.md#raftwallkernelnearlyfull
  - name: RaftwallKernelNearlyFull is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_kernel_entries{instance="fw1"}', values: "50x40" }
      - { series: 'raftwall_kernel_entries_max{instance="fw1"}', values: "100x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallKernelNearlyFull, exp_alerts: [] }
  - name: RaftwallTableFull fires
    interval: 30s
    input_series:
      - { series: 'raftwall_capture_table_full_total{instance="fw1"}', values: "0x10 0+100x30" }
      - series: 'raftwall_problem{instance="fw1",code="table-full",severity="error"}'
        values: "1x17 stale"
      - series: 'raftwall_problem{instance="fw2",code="table-full",severity="error"}'
        values: "1x17 stale"
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallTableFull
        exp_alerts:
          - exp_labels: { severity: critical, instance: fw1 }
            exp_annotations:
              summary: "The flow table is full on fw1"
              description: "New flows are not replicated, so a failover would lose them. They are added when others have closed."
              runbook: docs/operations/runbook.md#raftwalltablefull
  - name: RaftwallTableFull is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_capture_table_full_total{instance="fw1"}', values: "500x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallTableFull, exp_alerts: [] }
  - name: RaftwallTableNearlyFull fires
    interval: 30s
    input_series:
      - series: 'raftwall_problem{instance="fw1",code="table-nearly-full",severity="warning"}'
        values: "1x40"
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallTableNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "The flow table is nearly full on fw1"
              description: "It is above 85 % of its limit. At the limit, new flows are not replicated."
              runbook: docs/operations/runbook.md#raftwalltablenearlyfull
  - name: RaftwallTableNearlyFull is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_flows{instance="fw1"}', values: "850000x40" }
      - { series: 'raftwall_flows_max{instance="fw1"}', values: "1000000x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallTableNearlyFull, exp_alerts: [] }
  - name: RaftwallKernelRefuses fires
    interval: 30s
    input_series:
      - {
          series: 'raftwall_kernel_failures_total{instance="fw1",errno="ENOMEM"}',
          values: "0+60x40",
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallKernelRefuses
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "The kernel of fw1 refuses commands"
              description: "More than one command per second fails with an error other than EEXIST or ENOENT."
              runbook: docs/operations/runbook.md#raftwallkernelrefuses
  - name: RaftwallKernelRefuses is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_kernel_failures_total{instance="fw1",errno="ENOMEM"}', values: "3x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallKernelRefuses, exp_alerts: [] }
  - name: RaftwallUncommittedOld fires
    interval: 30s
    input_series:
      - {
          series: 'raftwall_oldest_uncommitted_seconds{group="default",instance="fw1"}',
          values: "5x40",
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallUncommittedOld
        exp_alerts:
          - exp_labels: { group: default, severity: critical, instance: fw1 }
            exp_annotations:
              summary: "Captured flows of fw1 do not commit"
              description: "The oldest captured change has waited for more than 2 s."
              runbook: docs/operations/runbook.md#raftwalluncommittedold
  - name: RaftwallUncommittedOld is silent on a healthy cluster
    interval: 30s
    input_series:
      - {
          series: 'raftwall_oldest_uncommitted_seconds{group="default",instance="fw1"}',
          values: "0.01x40",
        }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallUncommittedOld, exp_alerts: [] }
  - name: RaftwallOverruns fires
    interval: 30s
    input_series:
      - { series: 'raftwall_kernel_event_overruns_total{instance="fw1"}', values: "0+1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallOverruns
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "The kernel drops events on fw1"
              description: "More than three overruns in ten minutes. A resync repairs each of them, but costs CPU."
              runbook: docs/operations/runbook.md#raftwalloverruns
  - name: RaftwallOverruns is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_kernel_event_overruns_total{instance="fw1"}', values: "3x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallOverruns, exp_alerts: [] }
  - name: RaftwallProblem fires
    interval: 30s
    input_series:
      - {
          series: 'raftwall_problem{instance="fw1",code="keepalived-stopped",severity="error",member="fw3"}',
          values: "1x40",
        }
      - {
          series: 'raftwall_problem{instance="fw2",code="keepalived-stopped",severity="error",member="fw3"}',
          values: "1x40",
        }
      - {
          series: 'raftwall_problem{instance="fw1",code="two-voters",severity="warning"}',
          values: "1x40",
        }
      - {
          series: 'raftwall_problem{instance="fw1",code="no-quorum",severity="error"}',
          values: "1x40",
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallProblem
        exp_alerts:
          - exp_labels: { severity: critical, level: error, code: keepalived-stopped, member: fw3 }
            exp_annotations:
              summary: "fw3 has the problem keepalived-stopped"
              description: "`raftwall status` shows the cause and the remedy."
              runbook: docs/operations/troubleshooting.md#keepalived-stopped
          - exp_labels: { severity: warning, level: warning, code: two-voters }
            exp_annotations:
              summary: "The cluster has the problem two-voters"
              description: "`raftwall status` shows the cause and the remedy."
              runbook: docs/operations/troubleshooting.md#two-voters
  - name: RaftwallProblem is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_ready{instance="fw1"}', values: "1x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallProblem, exp_alerts: [] }
  - name: A trial raises no alert about readiness
    interval: 30s
    input_series:
      - { series: 'raftwall_trial{instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_witness{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_ready{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_active{instance="fw1",group="default"}', values: "1x40" }
      - { series: 'raftwall_coverage_ratio{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_applied_index{instance="fw1"}', values: "20000x40" }
      - { series: 'raftwall_kernel_index{instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 19m, alertname: RaftwallNotReady, exp_alerts: [] }
      - { eval_time: 19m, alertname: RaftwallNoStandby, exp_alerts: [] }
      - { eval_time: 19m, alertname: RaftwallCoverageLow, exp_alerts: [] }
      - { eval_time: 19m, alertname: RaftwallKernelLag, exp_alerts: [] }
  - name: A trial raises no alert about the verdict
    interval: 30s
    input_series:
      - { series: 'raftwall_trial{instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_witness{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_trial{instance="fw3"}', values: "0x40" }
      - { series: 'raftwall_witness{instance="fw3"}', values: "1x40" }
      - { series: 'raftwall_sessions_safe{instance="fw1"}', values: "0x40" }
      - series: 'raftwall_problem{instance="fw1",code="flows-not-replicated",severity="error"}'
        values: "1x40"
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallSessionsUnsafe, exp_alerts: [] }
      - { eval_time: 10m, alertname: RaftwallCoverageLow, exp_alerts: [] }
  - name: RaftwallSessionsUnsafe fires
    interval: 30s
    input_series:
      - { series: 'raftwall_sessions_safe{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_quorum{instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_planned_changes{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_trial{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_trial{instance="fw2"}', values: "1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallSessionsUnsafe
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "A failure now may lose sessions"
              description: "The verdict has not been safe for two minutes. `raftwall status` names the reason."
              runbook: docs/operations/runbook.md#raftwallsessionsunsafe
  - name: RaftwallSessionsUnsafe fires on a lone witness
    interval: 30s
    input_series:
      - { series: 'raftwall_sessions_safe{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_quorum{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_trial{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_witness{instance="fw1"}', values: "1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallSessionsUnsafe
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "A failure now may lose sessions"
              description: "The verdict has not been safe for two minutes. `raftwall status` names the reason."
              runbook: docs/operations/runbook.md#raftwallsessionsunsafe
  - name: RaftwallSessionsUnsafe is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_sessions_safe{instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_quorum{instance="fw1"}', values: "1x40" }
      # fw3 is cut off, and the others still protect the sessions.
      - { series: 'raftwall_sessions_safe{instance="fw3"}', values: "0x40" }
      - { series: 'raftwall_quorum{instance="fw3"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallSessionsUnsafe, exp_alerts: [] }
  - name: Unproven sessions raise no critical alert
    interval: 30s
    input_series:
      - { series: 'raftwall_sessions_safe{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_sessions_unproven{instance="fw1"}', values: "1x20 0x20" }
      - { series: 'raftwall_quorum{instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_sessions_safe{instance="fw3"}', values: "0x40" }
      - { series: 'raftwall_sessions_unproven{instance="fw3"}', values: "0x40" }
      - { series: 'raftwall_quorum{instance="fw3"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallSessionsUnsafe, exp_alerts: [] }
      - eval_time: 15m
        alertname: RaftwallSessionsUnsafe
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "A failure now may lose sessions"
              description: "The verdict has not been safe for two minutes. `raftwall status` names the reason."
              runbook: docs/operations/runbook.md#raftwallsessionsunsafe
  - name: Planned work raises no alert
    interval: 30s
    input_series:
      - { series: 'raftwall_planned_changes{instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_sessions_safe{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_quorum{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_ready{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_witness{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_coverage_ratio{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_active{instance="fw1",group="default"}', values: "0x40" }
      - { series: 'raftwall_member_reachable{instance="fw1",member="fw2"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallSessionsUnsafe, exp_alerts: [] }
      - { eval_time: 10m, alertname: RaftwallNoQuorum, exp_alerts: [] }
      - { eval_time: 10m, alertname: RaftwallNoActiveNode, exp_alerts: [] }
      - { eval_time: 10m, alertname: RaftwallNoStandby, exp_alerts: [] }
      - { eval_time: 10m, alertname: RaftwallNotReady, exp_alerts: [] }
      - { eval_time: 10m, alertname: RaftwallCoverageLow, exp_alerts: [] }
      - { eval_time: 10m, alertname: RaftwallMemberUnreachable, exp_alerts: [] }
  - name: RaftwallCoverageLow is silent about flows that the filter excludes
    interval: 30s
    input_series:
      - series: 'raftwall_problem{instance="fw1",code="flows-not-replicated",severity="warning"}'
        values: "1x40"
      - { series: 'raftwall_coverage_ratio{instance="fw1"}', values: "0.8x40" }
      - { series: 'raftwall_planned_changes{instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallCoverageLow, exp_alerts: [] }
  - name: RaftwallSplitVip fires without a quorum, when no MASTER is fenced
    interval: 30s
    input_series:
      - series: 'raftwall_problem{instance="fw1",code="split-brain",severity="error"}'
        values: "1x40"
      - { series: 'raftwall_split_vip{instance="fw1",group="default"}', values: "0x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallSplitVip
        exp_alerts:
          - exp_labels: { severity: critical, instance: fw1 }
            exp_annotations:
              summary: "Split brain: two firewalls are VRRP MASTER"
              description: "fw1 reports a second MASTER. VRRP advertisements are blocked."
              runbook: docs/operations/runbook.md#raftwallsplitvip
