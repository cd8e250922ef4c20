# Alertmanager's part of "one notification for each cause". Copy the inhibit rules and the inner route into your alertmanager.yml.
route:
  receiver: default
  routes:
    # Both ends of a dead member link report it. This puts their alerts into one notification.
    - matchers: ['alertname =~ "Raftwall.+"']
      group_by: [job, cluster, alertname]
      group_wait: 30s
      group_interval: 1m

receivers:
  - name: default

inhibit_rules:
  # The fault that moved the traffic away from a member.
  - source_matchers: ['alertname = "RaftwallFailover"']
    target_matchers:
      - 'alertname =~ "Raftwall(Down|MemberUnreachable|NoQuorum|NotReady|Problem)"'
    equal: [job, cluster, member]
  # A split brain moves the traffic too.
  - source_matchers: ['alertname = "RaftwallSplitVip"']
    target_matchers: ['alertname = "RaftwallFailover"', 'cause = "split-brain"']
    equal: [job, cluster]
  # A member that is cut off has no quorum, and the others cannot reach it.
  - source_matchers: ['alertname = "RaftwallNoQuorum"']
    target_matchers: ['alertname = "RaftwallMemberUnreachable"']
    equal: [job, cluster, member]
  # One slow member delays the commits and the elections of all.
  - source_matchers: ['alertname =~ "Raftwall(LoopLate|DiskSlow)"']
    target_matchers: ['alertname =~ "Raftwall(CommitSlow|LeaderChanges)"']
    equal: [job, cluster]
  # Without CPU time, everything on that member is late.
  - source_matchers: ['alertname = "RaftwallLoopLate"']
    target_matchers: ['alertname =~ "Raftwall(DiskSlow|KernelLag|Overruns)"']
    equal: [job, cluster, member]
  - source_matchers: ['alertname = "RaftwallTableFull"']
    target_matchers: ['alertname =~ "Raftwall(TableNearlyFull|CoverageLow)"']
    equal: [job, cluster]
  # In the rest, a problem and a measurement show the same fault.
  - source_matchers: ['alertname = "RaftwallNotReady"']
    target_matchers: ['alertname = "RaftwallKernelLag"']
    equal: [job, cluster, member]
  - source_matchers:
      - 'alertname = "RaftwallProblem"'
      - 'code =~ "kernel-nearly-full|kernel-refused-flows"'
    target_matchers: ['alertname =~ "Raftwall(KernelNearlyFull|KernelRefuses)"']
    equal: [job, cluster, member]
  - source_matchers: ['alertname = "RaftwallProblem"', 'code = "events-lost"']
    target_matchers: ['alertname = "RaftwallOverruns"']
    equal: [job, cluster, member]
