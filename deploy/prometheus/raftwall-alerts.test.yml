rule_files: [raftwall-alerts.yml]
evaluation_interval: 5s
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
              description: "Prometheus could not scrape the daemon for 30 s. The kernel goes on forwarding, and this node is no standby."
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
      - { series: 'raftwall_quorum{instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallNoQuorum
        exp_alerts:
          - exp_labels: { severity: critical, instance: fw1 }
            exp_annotations:
              summary: "fw1 is not in contact with a quorum"
              description: "Nothing commits on this side. What happens to flows now reaches no other node."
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
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallNoActiveNode
        exp_alerts:
          - exp_labels: { group: default, severity: critical }
            exp_annotations:
              summary: "No node is active"
              description: "Nobody's kernel feeds the table: a failover now would lose what has changed since."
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
      - { series: 'raftwall_ready{instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_ready{instance="fw2"}', values: "0x40" }
      - { series: 'raftwall_active{group="default",instance="fw1"}', values: "1x40" }
      - { series: 'raftwall_active{group="default",instance="fw2"}', values: "0x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallNoStandby
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "No standby could take over"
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
      - { series: 'raftwall_coverage_ratio{instance="fw1"}', values: "1x4 0.8x36" }
      - { series: 'raftwall_coverage_ratio{instance="fw2"}', values: "1x4 0.8x36" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallCoverageLow
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Some flows would not survive a failover"
              description: "Less than 99 % of the forwarded flows are on a ready standby. `raftwall doctor` names the others."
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
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallSyncUnprotected
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1, reason: deadline }
            exp_annotations:
              summary: "fw1 opened flows in mode sync before they were committed"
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
  - name: RaftwallNotReady fires
    interval: 30s
    input_series:
      - { series: 'raftwall_ready{instance="fw1"}', values: "0x40" }
      - { series: 'raftwall_witness{instance="fw1"}', values: "0x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallNotReady
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "fw1 is not ready"
              description: "Its kernel is not level with the table, or lacks room or hooks. `raftwall status` names the reason."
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
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallSplitVip
        exp_alerts:
          - exp_labels: { group: default, severity: critical, instance: fw1 }
            exp_annotations:
              summary: "Two nodes are VRRP masters"
              description: "fw1 is MASTER while another node holds the epoch. VRRP's advertisements do not get through."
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
      - {
          series: 'raftwall_certificate_end_timestamp_seconds{instance="fw1"}',
          values: "2592000x40",
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "A certificate of fw1 ends within 30 days, or has ended"
              description: "Without a valid one members refuse each other. Certificates that were made together end together, on all nodes."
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
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallMemberUnreachable
        exp_alerts:
          - exp_labels: { severity: warning, member: fw3 }
            exp_annotations:
              summary: "Nobody reaches member fw3"
              description: "No node is in contact with this member. One more that fails may cost the quorum."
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
              summary: "Leadership moves too often, seen by fw1"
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
              description: "The slowest hundredth of proposals takes more than 100 ms."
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
              description: "Timers run more than 100 ms late: the machine is short of CPU, and elections are forgone."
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
              description: "The slowest hundredth of appends takes more than 100 ms to be durable."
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
              description: "More than three snapshots or transfers failed in 15 minutes: the log cannot be cut, or a member does not catch up."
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
      - { series: 'raftwall_table_digests_different_total{instance="fw1"}', values: "0x5 1x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallTablesDiffer
        exp_alerts:
          - exp_labels: { severity: critical, instance: fw1 }
            exp_annotations:
              summary: "The table of fw1 differs from that of the active node"
              description: "At one log index two members have different tables. That must not happen."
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
              description: "Over 85 % of its limit; at 90 % nothing more is brought into it and the node is not ready."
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
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallTableFull
        exp_alerts:
          - exp_labels: { severity: critical, instance: fw1 }
            exp_annotations:
              summary: "The flow table is full on fw1"
              description: "New flows are not replicated and would end with a failover. They are taken in when others have ended."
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
      - { series: 'raftwall_flows{instance="fw1"}', values: "500000x10 900001x30" }
      - { series: 'raftwall_flows_max{instance="fw1"}', values: "1000000x40" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallTableNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, instance: fw1 }
            exp_annotations:
              summary: "The flow table is nearly full on fw1"
              description: "Over 85 % of the limit that the members agreed on; at the limit new flows are not replicated."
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
              description: "More than one command a second fails for another reason than that the entry is there or gone."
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
              description: "The oldest captured operation waits for more than 2 s."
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
              description: "More than three overruns in ten minutes. Nothing is lost for good, since each is followed by a comparison, but those cost CPU."
              runbook: docs/operations/runbook.md#raftwalloverruns
  - name: RaftwallOverruns is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_kernel_event_overruns_total{instance="fw1"}', values: "3x40" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftwallOverruns, exp_alerts: [] }
