about: IPv4 with SNAT and routed IPv6, in one sync group.
vips:
  - 192.168.0.100/24 dev eth1
  - 192.168.1.100/24 dev eth0
  - fd00:a::100/64 dev eth1
  - fd00:b::100/64 dev eth0
servers: [192.168.1.3, "fd00:b::3"]
traffic:
  - { kind: tcp, count: 10 }
  - { kind: tcp, count: 10, from: "fd00:a::3", to: "fd00:b::3" }
  - { kind: udp, count: 5, from: "fd00:a::3", to: "fd00:b::3" }
