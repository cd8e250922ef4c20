about: Busy, idle, bulk and half-closed TCP, and quiet UDP mappings, through SNAT.
traffic:
  - { kind: tcp, count: 20 }
  - { kind: tcp, count: 5, quiet: true }
  - { kind: bulk, count: 2 }
  - { kind: halfClosed, count: 3 }
  - { kind: udp, count: 5, quiet: true }
