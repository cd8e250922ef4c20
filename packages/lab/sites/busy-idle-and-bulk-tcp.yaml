about: Busy, idle, bulk and half-closed TCP, and quiet UDP mappings, through SNAT.
traffic:
  - { kind: tcp, count: 20 }
  - { kind: tcp, count: 5, quiet: true }
  # Stale TCP state shows only on a connection that had unacknowledged data at the switchover, and then moved past its window.
  - { kind: bulk, count: 12 }
  - { kind: halfClosed, count: 3 }
  - { kind: udp, count: 5, quiet: true }
