# Most tests compare all firing alerts, so a second alert for the same cause fails them.
rule_files: [raftwall-alerts.yml]
evaluation_interval: 30s
tests:
  - name: RaftwallDown fires
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",instance="fw1:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: &firing sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallDown",severity="critical",job="raftwall",instance="fw1:7680",member="fw1:7680"}'
            value: 1
  - name: RaftwallDown is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",instance="fw1:7680"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallNoQuorum fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_root_problem{instance="fw1:7680",code="no-quorum",severity="error"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallNoQuorum",severity="critical",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallNoQuorum is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_quorum{instance="fw1:7680"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallNoActiveNode fires
    interval: 30s
    input_series:
      - { series: 'raftwall_active{group="default",instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_active{group="default",instance="fw2:7680"}', values: 0x40 }
      - series: 'raftwall_root_problem{instance="fw1:7680",code="no-active-node",severity="error"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallNoActiveNode",severity="critical",group="default"}'
            value: 1
  - name: RaftwallNoActiveNode is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_active{group="default",instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_active{group="default",instance="fw2:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallNoStandby fires
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{instance="fw1:7680",code="no-standby",severity="error"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw2:7680",code="no-standby",severity="error"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallNoStandby",severity="critical"}'
            value: 1
  - name: RaftwallNoStandby is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_ready{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_ready{instance="fw2:7680"}', values: 1x40 }
      - { series: 'raftwall_active{group="default",instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_active{group="default",instance="fw2:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallCoverageLow fires
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{instance="fw1:7680",code="flows-not-replicated",severity="error"}'
        values: 0x40
      - { series: 'raftwall_planned_changes{instance="fw1:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallCoverageLow",severity="critical"}'
            value: 1
  - name: RaftwallCoverageLow is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_coverage_ratio{instance="fw1:7680"}', values: 1x14 0 1x25 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallSyncUnprotected fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_sync_unprotected_flows_total{instance="fw1:7680",reason="deadline"}'
        values: 0x17 1x22
      - series: 'raftwall_root_problem{instance="fw1:7680",code="sync-unprotected",severity="warning",member="fw1"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw2:7680",code="sync-unprotected",severity="warning",member="fw1"}'
        values: 0x40
      - { series: 'raftwall_member_reachable{instance="fw2:7680",member="fw1"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallSyncUnprotected",severity="warning",reason="deadline",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallSyncUnprotected is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_sync_unprotected_flows_total{instance="fw1:7680",reason="deadline"}'
        values: 3x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallAsymmetricTraffic fires
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{instance="fw1:7680",code="asymmetric-traffic",severity="error",member="fw2"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw2:7680",code="asymmetric-traffic",severity="error",member="fw2"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallAsymmetricTraffic",severity="critical",level="error",member="fw2"}'
            value: 1
  - name: RaftwallAsymmetricTraffic is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_forwarding{instance="fw2:7680"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallNotReady fires
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{instance="fw1:7680",code="not-ready",severity="error",member="fw1"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw2:7680",code="member-not-ready",severity="error",member="fw1"}'
        values: 0x40
      - { series: 'raftwall_member_reachable{instance="fw2:7680",member="fw1"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallNotReady",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallNotReady is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_ready{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_witness{instance="fw1:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallSplitVip fires
    interval: 30s
    input_series:
      - { series: 'raftwall_split_vip{group="default",instance="fw1:7680"}', values: 1x40 }
      - series: 'raftwall_root_problem{instance="fw1:7680",code="split-brain",severity="error"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw2:7680",code="split-brain",severity="error"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallSplitVip",severity="critical"}'
            value: 1
  - name: RaftwallSplitVip is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_split_vip{group="default",instance="fw1:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallCertificateExpires fires
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{instance="fw1:7680",code="certificate-expiring",severity="warning",member="fw1"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw2:7680",code="certificate-expiring",severity="warning",member="fw1"}'
        values: 0x40
      - { series: 'raftwall_member_reachable{instance="fw2:7680",member="fw1"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallCertificateExpires",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallCertificateExpires is silent on a healthy cluster
    interval: 30s
    input_series:
      - series: 'raftwall_certificate_end_timestamp_seconds{instance="fw1:7680"}'
        values: 71280000x40
      - { series: 'raftwall_certificate_end_timestamp_seconds{instance="without"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallMemberUnreachable fires
    interval: 30s
    input_series:
      - { series: 'raftwall_member_reachable{instance="fw1:7680",member="fw2"}', values: 1x40 }
      - { series: 'raftwall_member_reachable{instance="fw1:7680",member="fw3"}', values: 0x40 }
      - { series: 'raftwall_member_reachable{instance="fw2:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_member_reachable{instance="fw2:7680",member="fw3"}', values: 0x40 }
      - { series: 'raftwall_member_reachable{instance="fw3:7680",member="fw1"}', values: 0x40 }
      - { series: 'raftwall_member_reachable{instance="fw3:7680",member="fw2"}', values: 0x40 }
      - series: 'raftwall_root_problem{instance="fw1:7680",code="member-unreachable",severity="error",member="fw3"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw3:7680",code="member-unreachable",severity="error",member="fw1"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallMemberUnreachable",severity="warning",member="fw3"}'
            value: 1
  - name: RaftwallMemberUnreachable is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_member_reachable{instance="fw1:7680",member="fw3"}', values: 0x40 }
      - { series: 'raftwall_member_reachable{instance="fw2:7680",member="fw3"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallLeaderChanges fires
    interval: 30s
    input_series:
      - { series: 'raftwall_raft_leader_changes_total{instance="fw1:7680"}', values: 0+1x40 }
      - { series: 'raftwall_raft_transfers_total{instance="fw1:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallLeaderChanges",severity="warning"}'
            value: 1
  - name: RaftwallLeaderChanges is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_raft_leader_changes_total{instance="fw1:7680"}', values: 0+1x40 }
      - { series: 'raftwall_raft_transfers_total{instance="fw1:7680"}', values: 0+1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallCommitSlow fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1:7680",le="0.1"}'
        values: 0x40
      - series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1:7680",le="0.25"}'
        values: 0+10x40
      - series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1:7680",le="+Inf"}'
        values: 0+10x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallCommitSlow",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallCommitSlow is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1:7680",le="0.1"}'
        values: 0+10x40
      - series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1:7680",le="0.25"}'
        values: 0+10x40
      - series: 'raftwall_raft_proposal_seconds_bucket{instance="fw1:7680",le="+Inf"}'
        values: 0+10x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallLoopLate fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1:7680",le="0.1"}'
        values: 0x40
      - series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1:7680",le="0.25"}'
        values: 0+10x40
      - series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1:7680",le="+Inf"}'
        values: 0+10x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallLoopLate",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallLoopLate is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1:7680",le="0.1"}'
        values: 0+10x40
      - series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1:7680",le="0.25"}'
        values: 0+10x40
      - series: 'raftwall_raft_loop_delay_seconds_bucket{instance="fw1:7680",le="+Inf"}'
        values: 0+10x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallDiskSlow fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_log_append_seconds_bucket{instance="fw1:7680",le="0.1"}'
        values: 0x40
      - series: 'raftwall_log_append_seconds_bucket{instance="fw1:7680",le="0.25"}'
        values: 0+10x40
      - series: 'raftwall_log_append_seconds_bucket{instance="fw1:7680",le="+Inf"}'
        values: 0+10x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallDiskSlow",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallDiskSlow is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_log_append_seconds_bucket{instance="fw1:7680",le="0.1"}'
        values: 0+10x40
      - series: 'raftwall_log_append_seconds_bucket{instance="fw1:7680",le="0.25"}'
        values: 0+10x40
      - series: 'raftwall_log_append_seconds_bucket{instance="fw1:7680",le="+Inf"}'
        values: 0+10x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: Two slow writes during a boot are no slow disk
    interval: 30s
    input_series:
      - { series: 'raftwall_quorum{instance="fw1:7680"}', values: 1x40 }
      - series: 'raftwall_log_append_seconds_bucket{instance="fw1:7680",le="0.1"}'
        values: 0+20x40
      - series: 'raftwall_log_append_seconds_bucket{instance="fw1:7680",le="0.25"}'
        values: 0+20x5 122+20x34
      - series: 'raftwall_log_append_seconds_bucket{instance="fw1:7680",le="+Inf"}'
        values: 0+20x5 122+20x34
    promql_expr_test:
      - { expr: *firing, eval_time: 4m, exp_samples: [] }
      - { expr: *firing, eval_time: 5m, exp_samples: [] }
      - { expr: *firing, eval_time: 6m, exp_samples: [] }
      - { expr: *firing, eval_time: 7m, exp_samples: [] }
  - name: RaftwallSnapshotFailing fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_raft_snapshot_failures_total{instance="fw1:7680"}', values: 0+1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallSnapshotFailing",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallSnapshotFailing is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_raft_snapshot_failures_total{instance="fw1:7680"}', values: 3x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallTablesDiffer fires
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{instance="fw1:7680",code="tables-differ",severity="error",member="fw1"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw2:7680",code="tables-differ",severity="error",member="fw1"}'
        values: 0x40
      - { series: 'raftwall_member_reachable{instance="fw2:7680",member="fw1"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallTablesDiffer",severity="critical",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallTablesDiffer is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_table_digests_different_total{instance="fw1:7680"}', values: 3x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallKernelLag fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_applied_index{instance="fw1:7680"}', values: 20000x40 }
      - { series: 'raftwall_kernel_index{instance="fw1:7680"}', values: 5000x40 }
      - { series: 'raftwall_witness{instance="fw1:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallKernelLag",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallKernelLag is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_applied_index{instance="fw1:7680"}', values: 20000x40 }
      - { series: 'raftwall_kernel_index{instance="fw1:7680"}', values: 19990x40 }
      - { series: 'raftwall_witness{instance="fw1:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallKernelLag is silent about a witness
    interval: 30s
    input_series:
      - { series: 'up{instance="fw3:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw3:7680",member="fw3"}', values: 1x40 }
      - { series: 'raftwall_applied_index{instance="fw3:7680"}', values: 20000x40 }
      - { series: 'raftwall_kernel_index{instance="fw3:7680"}', values: 0x40 }
      - { series: 'raftwall_witness{instance="fw3:7680"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallKernelNearlyFull fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_kernel_entries{instance="fw1:7680"}', values: 90x40 }
      - { series: 'raftwall_kernel_entries_max{instance="fw1:7680"}', values: 100x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallKernelNearlyFull",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallKernelNearlyFull is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_kernel_entries{instance="fw1:7680"}', values: 50x40 }
      - { series: 'raftwall_kernel_entries_max{instance="fw1:7680"}', values: 100x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallTableFull fires
    interval: 30s
    input_series:
      - series: 'raftwall_capture_table_full_total{instance="fw1:7680"}'
        values: 0x10 0+100x30
      - series: 'raftwall_root_problem{instance="fw1:7680",code="table-full",severity="error"}'
        values: 0x17 stale
      - series: 'raftwall_root_problem{instance="fw2:7680",code="table-full",severity="error"}'
        values: 0x17 stale
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallTableFull",severity="critical"}'
            value: 1
  - name: RaftwallTableFull is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_capture_table_full_total{instance="fw1:7680"}', values: 500x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallTableNearlyFull fires
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{instance="fw1:7680",code="table-nearly-full",severity="warning"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallTableNearlyFull",severity="warning"}'
            value: 1
  - name: RaftwallTableNearlyFull is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_flows{instance="fw1:7680"}', values: 850000x40 }
      - { series: 'raftwall_flows_max{instance="fw1:7680"}', values: 1000000x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallKernelRefuses fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_kernel_failures_total{instance="fw1:7680",errno="ENOMEM"}'
        values: 0+60x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallKernelRefuses",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallKernelRefuses is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_kernel_failures_total{instance="fw1:7680",errno="ENOMEM"}'
        values: 3x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallUncommittedOld fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_oldest_uncommitted_seconds{group="default",instance="fw1:7680"}'
        values: 5x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallUncommittedOld",severity="critical",group="default",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallUncommittedOld is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_oldest_uncommitted_seconds{group="default",instance="fw1:7680"}'
        values: 0.01x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallOverruns fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_kernel_event_overruns_total{instance="fw1:7680"}', values: 0+1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallOverruns",severity="warning",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallOverruns is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_kernel_event_overruns_total{instance="fw1:7680"}', values: 3x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallProblem fires
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - series: 'raftwall_root_problem{instance="fw1:7680",code="keepalived-stopped",severity="error",member="fw3"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw2:7680",code="keepalived-stopped",severity="error",member="fw3"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw1:7680",code="two-voters",severity="warning"}'
        values: 0x40
      - series: 'raftwall_root_problem{instance="fw1:7680",code="no-quorum",severity="error"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallProblem",severity="critical",level="error",code="keepalived-stopped",member="fw3"}'
            value: 1
          - labels: '{alertname="RaftwallProblem",severity="warning",level="warning",code="two-voters"}'
            value: 1
          - labels: '{alertname="RaftwallNoQuorum",severity="critical",instance="fw1:7680",member="fw1"}'
            value: 1
  - name: RaftwallProblem is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_ready{instance="fw1:7680"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: A trial raises no alert about readiness
    interval: 30s
    input_series:
      - { series: 'up{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_node_info{instance="fw1:7680",member="fw1"}', values: 1x40 }
      - { series: 'raftwall_trial{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_witness{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_ready{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_active{instance="fw1:7680",group="default"}', values: 1x40 }
      - { series: 'raftwall_coverage_ratio{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_applied_index{instance="fw1:7680"}', values: 20000x40 }
      - { series: 'raftwall_kernel_index{instance="fw1:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 19m
        exp_samples: []
  - name: A trial raises no alert about the verdict
    interval: 30s
    input_series:
      - { series: 'raftwall_trial{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_witness{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_trial{instance="fw3:7680"}', values: 0x40 }
      - { series: 'raftwall_witness{instance="fw3:7680"}', values: 1x40 }
      - { series: 'raftwall_sessions_safe{instance="fw1:7680"}', values: 0x40 }
      - series: 'raftwall_root_problem{instance="fw1:7680",code="flows-not-replicated",severity="error"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallSessionsUnsafe fires
    interval: 30s
    input_series:
      - { series: 'raftwall_sessions_safe{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_quorum{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_planned_changes{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_trial{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_trial{instance="fw2:7680"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallSessionsUnsafe",severity="critical"}'
            value: 1
  - name: RaftwallSessionsUnsafe fires on a lone witness
    interval: 30s
    input_series:
      - { series: 'raftwall_sessions_safe{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_quorum{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_trial{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_witness{instance="fw1:7680"}', values: 1x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallSessionsUnsafe",severity="critical"}'
            value: 1
  - name: RaftwallSessionsUnsafe is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'raftwall_sessions_safe{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_quorum{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_sessions_safe{instance="fw3:7680"}', values: 0x40 }
      - { series: 'raftwall_quorum{instance="fw3:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: Unproven sessions raise no critical alert
    interval: 30s
    input_series:
      - { series: 'raftwall_sessions_safe{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_sessions_unproven{instance="fw1:7680"}', values: 1x20 0x20 }
      - { series: 'raftwall_quorum{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_sessions_safe{instance="fw3:7680"}', values: 0x40 }
      - { series: 'raftwall_sessions_unproven{instance="fw3:7680"}', values: 0x40 }
      - { series: 'raftwall_quorum{instance="fw3:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - labels: '{alertname="RaftwallSessionsUnsafe",severity="critical"}'
            value: 1
  - name: Planned work raises no alert
    interval: 30s
    input_series:
      - { series: 'raftwall_planned_changes{instance="fw1:7680"}', values: 1x40 }
      - { series: 'raftwall_sessions_safe{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_quorum{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_ready{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_witness{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_coverage_ratio{instance="fw1:7680"}', values: 0x40 }
      - { series: 'raftwall_active{instance="fw1:7680",group="default"}', values: 0x40 }
      - { series: 'raftwall_member_reachable{instance="fw1:7680",member="fw2"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallCoverageLow is silent about flows that the filter excludes
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{instance="fw1:7680",code="flows-not-replicated",severity="warning"}'
        values: 0x40
      - { series: 'raftwall_coverage_ratio{instance="fw1:7680"}', values: 0.8x40 }
      - { series: 'raftwall_planned_changes{instance="fw1:7680"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
  - name: RaftwallSplitVip fires without a quorum, when no MASTER is fenced
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{instance="fw1:7680",code="split-brain",severity="error"}'
        values: 0x40
      - { series: 'raftwall_split_vip{instance="fw1:7680",group="default"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallSplitVip",severity="critical"}'
            value: 1
  - name: RaftwallFailover fires
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
        values: 1x40
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw2"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
        values: 1x40
      - series: 'raftwall_unplanned_failover_age_seconds{job="raftwall",cluster="edge",instance="edge-fw2",group="default",epoch="2",member="fw1",to="fw2",cause="node-lost"}'
        values: _x4 5+30x19 stale
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - labels: '{alertname="RaftwallFailover",severity="critical",job="raftwall",cluster="edge",group="default",epoch="2",member="fw1",to="fw2",cause="node-lost"}'
            value: 1
      - expr: *firing
        eval_time: 8m
        exp_samples: []
    alert_rule_test:
      - eval_time: 3m
        alertname: RaftwallFailover
        exp_alerts:
          - exp_labels:
              {
                severity: critical,
                job: raftwall,
                cluster: edge,
                group: default,
                epoch: "2",
                member: fw1,
                to: fw2,
                cause: node-lost,
              }
            exp_annotations:
              summary: "edge: Unplanned failover from fw1 to fw2"
              description: "The cause is node-lost. This alert lasts for five minutes, or until fw1 answers again. `raftwall events` has the details."
              members: fw1
              runbook: docs/operations/troubleshooting.md#raftwallfailover
              runbook_url: file:///usr/share/doc/raftwall/operations/troubleshooting.md#raftwallfailover
  - name: RaftwallFailover is silent on a healthy cluster
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
        values: 1x40
      - series: 'raftwall_failovers_total{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 0x3 1x3 2x30
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
  - name: RaftwallFailover lasts while the former MASTER is down, and so keeps inhibiting RaftwallDown
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw1"}', values: 1x3 0x29 1x20 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
        values: 1x3 stale _x29 1x20
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw2"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
        values: 1x40
      - series: 'raftwall_unplanned_failover_age_seconds{job="raftwall",cluster="edge",instance="edge-fw2",group="default",epoch="2",member="fw1",to="fw2",cause="node-lost"}'
        values: _x4 5+30x19 stale
    promql_expr_test:
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - labels: '{alertname="RaftwallFailover",severity="critical",job="raftwall",cluster="edge",group="default",epoch="2",member="fw1",to="fw2",cause="node-lost"}'
            value: 1
          - labels: '{alertname="RaftwallDown",severity="critical",job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
            value: 1
      - expr: *firing
        eval_time: 17m
        exp_samples: []
  - name: A dead standby of a pair raises one alert, with its name
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
        values: 1x40
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw2"}', values: 1x3 0x36 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
        values: 1x3 stale
      - series: 'raftwall_quorum{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x3 0x36
      - series: 'raftwall_sessions_safe{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x3 0x36
      - series: 'raftwall_member_reachable{job="raftwall",cluster="edge",instance="edge-fw1",member="fw2"}'
        values: 1x3 0x36
      - series: 'raftwall_oldest_uncommitted_seconds{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 0x3 30+30x36
      - series: 'raftwall_root_problem{job="raftwall",cluster="edge",instance="edge-fw1",code="member-unreachable",severity="error",member="fw2"}'
        values: _x4 1x36
      - series: 'raftwall_problem{job="raftwall",cluster="edge",instance="edge-fw1",code="no-quorum",severity="error"}'
        values: _x4 1x36
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - labels: '{alertname="RaftwallDown",severity="critical",job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
            value: 1
      - expr: *firing
        eval_time: 19m
        exp_samples:
          - labels: '{alertname="RaftwallDown",severity="critical",job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
            value: 1
  - name: A dead member link of a pair is critical, and hides the lack of a quorum
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
        values: 1x40
      - series: 'raftwall_quorum{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x3 0x36
      - series: 'raftwall_sessions_safe{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x3 0x36
      - series: 'raftwall_member_reachable{job="raftwall",cluster="edge",instance="edge-fw1",member="fw2"}'
        values: 1x3 0x36
      - series: 'raftwall_oldest_uncommitted_seconds{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 0x3 30+30x36
      - series: 'raftwall_root_problem{job="raftwall",cluster="edge",instance="edge-fw1",code="member-unreachable",severity="error",member="fw2"}'
        values: _x4 1x36
      - series: 'raftwall_problem{job="raftwall",cluster="edge",instance="edge-fw1",code="no-quorum",severity="error"}'
        values: _x4 1x36
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallMemberUnreachable",severity="critical",job="raftwall",cluster="edge",member="fw2"}'
            value: 1
  - name: Maintenance silences that member of that cluster, until its deadline
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
        values: 1x40
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw2"}', values: 1x3 0x36 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
        values: 1x3 stale
      - series: 'raftwall_quorum{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x3 0x36
      - series: 'raftwall_sessions_safe{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x3 0x36
      - series: 'raftwall_member_reachable{job="raftwall",cluster="edge",instance="edge-fw1",member="fw2"}'
        values: 1x3 0x36
      - series: 'raftwall_oldest_uncommitted_seconds{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 0x3 30+30x36
      - series: 'raftwall_maintenance_remaining_seconds{job="raftwall",cluster="edge",instance="edge-fw1",member="fw2"}'
        values: 600-30x19 stale
      - { series: 'up{job="raftwall",cluster="core",instance="core-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="core",instance="core-fw1",member="fw1"}'
        values: 1x40
      - { series: 'up{job="raftwall",cluster="core",instance="core-fw2"}', values: 1x3 0x36 }
      - series: 'raftwall_node_info{job="raftwall",cluster="core",instance="core-fw2",member="fw2"}'
        values: 1x3 stale
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallDown",severity="critical",job="raftwall",cluster="core",instance="core-fw2",member="fw2"}'
            value: 1
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - labels: '{alertname="RaftwallDown",severity="critical",job="raftwall",cluster="core",instance="core-fw2",member="fw2"}'
            value: 1
          - labels: '{alertname="RaftwallDown",severity="critical",job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
            value: 1
  - name: The return of the other member of a pair raises no late alert
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
        values: 1x40
      - series: 'raftwall_quorum{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 0x5 1x34
      - series: 'raftwall_member_reachable{job="raftwall",cluster="edge",instance="edge-fw1",member="fw2"}'
        values: 0x5 1x34
      - series: 'raftwall_maintenance_remaining_seconds{job="raftwall",cluster="edge",instance="edge-fw1",member="fw2"}'
        values: 600-30x5 stale
      - series: 'raftwall_raft_leader_changes_total{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 0+1x7 7x32
      - series: 'raftwall_raft_transfers_total{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 0x40
      - series: 'raftwall_raft_proposal_seconds_bucket{job="raftwall",cluster="edge",instance="edge-fw1",le="0.1"}'
        values: 0x40
      - series: 'raftwall_raft_proposal_seconds_bucket{job="raftwall",cluster="edge",instance="edge-fw1",le="0.25"}'
        values: 0x5 9x34
      - series: 'raftwall_raft_proposal_seconds_bucket{job="raftwall",cluster="edge",instance="edge-fw1",le="+Inf"}'
        values: 0x5 9x34
      - series: 'raftwall_problem{job="raftwall",cluster="edge",instance="edge-fw1",code="sync-unprotected",severity="warning",member="fw1"}'
        values: 1x15 stale
      - series: 'raftwall_root_problem{job="raftwall",cluster="edge",instance="edge-fw1",code="sync-unprotected",severity="warning",member="fw1"}'
        values: 1x15 stale
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 7m
        exp_samples: []
      - expr: *firing
        eval_time: 11m
        exp_samples: []
  - name: A drain, a trial or a quorum in one cluster does not hide that another is unsafe
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="core",instance="core-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="core",instance="core-fw1",member="fw1"}'
        values: 1x40
      - { series: 'up{job="raftwall",cluster="core",instance="core-fw2"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="core",instance="core-fw2",member="fw2"}'
        values: 1x40
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw3"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw3",member="fw3"}'
        values: 1x40
      - series: 'raftwall_sessions_safe{job="raftwall",cluster="core",instance="core-fw1"}'
        values: 0x40
      - series: 'raftwall_quorum{job="raftwall",cluster="core",instance="core-fw1"}'
        values: 0x40
      - series: 'raftwall_sessions_safe{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x40
      - series: 'raftwall_quorum{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x40
      - series: 'raftwall_planned_changes{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x40
      - series: 'raftwall_trial{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x40
    external_labels: { raftwall_manual: "https://wiki.example/raftwall" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwallSessionsUnsafe
        exp_alerts:
          - exp_labels: { severity: critical, job: raftwall, cluster: core }
            exp_annotations:
              summary: "core: A failure now may lose sessions"
              description: "The verdict has not been safe for two minutes. `raftwall status` names the reason."
              members: fw1, fw2
              runbook: docs/operations/troubleshooting.md#raftwallsessionsunsafe
              runbook_url: https://wiki.example/raftwall/operations/troubleshooting.md#raftwallsessionsunsafe
  - name: A member of the same name in another cluster does not count as reachable
    interval: 30s
    input_series:
      - series: 'raftwall_root_problem{job="raftwall",cluster="core",instance="core-fw1",code="member-unreachable",severity="error",member="fw2"}'
        values: 0x40
      - series: 'raftwall_member_reachable{job="raftwall",cluster="edge",instance="edge-fw1",member="fw2"}'
        values: 1x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallMemberUnreachable",severity="warning",job="raftwall",cluster="core",member="fw2"}'
            value: 1
  - name: Clusters may differ only in their job
    interval: 30s
    input_series:
      - { series: 'up{job="site-a",instance="fw"}', values: 1x3 0x36 }
      - series: 'raftwall_node_info{job="site-a",instance="fw",member="fw2"}'
        values: 1x3 stale
      - series: 'raftwall_maintenance_remaining_seconds{job="site-b",instance="fw",member="fw2"}'
        values: 900x40
      - { series: 'up{job="node",instance="fw"}', values: 0x40 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallDown",severity="critical",job="site-a",instance="fw",member="fw2"}'
            value: 1
  - name: A target that has a new member has the new name
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw2"}', values: 1x9 0x30 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
        values: 1x3 stale
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw2",member="fw4"}'
        values: _x4 1x5 stale
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallDown",severity="critical",job="raftwall",cluster="edge",instance="edge-fw2",member="fw4"}'
            value: 1
  - name: A cause that puts sessions at risk is critical, and replaces RaftwallSessionsUnsafe
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw2"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
        values: 1x40
      - series: 'raftwall_root_problem{job="raftwall",cluster="edge",instance="edge-fw2",code="not-ready",severity="error",member="fw2"}'
        values: 1x40
      - series: 'raftwall_problem{job="raftwall",cluster="edge",instance="edge-fw2",code="no-standby",severity="error"}'
        values: 1x40
      - series: 'raftwall_sessions_safe{job="raftwall",cluster="edge",instance="edge-fw2"}'
        values: 0x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallNotReady",severity="critical",job="raftwall",cluster="edge",instance="edge-fw2",member="fw2"}'
            value: 1
  - name: The problem sessions-unproven is one warning
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
        values: 1x40
      - series: 'raftwall_root_problem{job="raftwall",cluster="edge",instance="edge-fw1",code="sessions-unproven",severity="warning"}'
        values: 0x40
      - series: 'raftwall_sessions_safe{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 0x40
      - series: 'raftwall_sessions_unproven{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x40
      - series: 'raftwall_quorum{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallProblem",severity="warning",job="raftwall",cluster="edge",code="sessions-unproven",level="warning"}'
            value: 1
  - name: A scrape in the moment without a leader raises no alert
    interval: 30s
    input_series:
      - { series: 'up{job="raftwall",cluster="edge",instance="edge-fw1"}', values: 1x40 }
      - series: 'raftwall_node_info{job="raftwall",cluster="edge",instance="edge-fw1",member="fw1"}'
        values: 1x40
      - series: 'raftwall_leader{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x9 0 1x29
      - series: 'raftwall_quorum{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x9 0 1x29
      - series: 'raftwall_sessions_safe{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x9 0 1x29
      - series: 'raftwall_coverage_ratio{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x9 0 1x29
      - series: 'raftwall_ready{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x9 0 1x29
      - series: 'raftwall_active{job="raftwall",cluster="edge",instance="edge-fw1"}'
        values: 1x9 0 1x29
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 5m30s
        exp_samples: []
      - expr: *firing
        eval_time: 7m
        exp_samples: []
  - name: A member of 0.5.0 with the scrape job of 0.5.0 still raises alerts
    interval: 30s
    input_series:
      - { series: 'raftwall_quorum{job="raftwall",instance="fw1:7680"}', values: 0x40 }
      - series: 'raftwall_problem{job="raftwall",instance="fw1:7680",code="no-quorum",severity="error"}'
        values: 1x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RaftwallNoQuorum",severity="critical",job="raftwall",instance="fw1:7680",member="fw1:7680"}'
            value: 1
