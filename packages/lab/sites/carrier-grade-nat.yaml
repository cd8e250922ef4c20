about: A map gives each subscriber a block of ports on one routed address.
source: https://github.com/vyos/vyos-1x/pull/3274
hostA: ip address add 192.168.0.4/24 dev eth0
rules: |
  map blocks { type ipv4_addr : interval ipv4_addr . inet_service; flags interval;
    elements = { 192.168.0.3 : 203.0.113.7 . 1024-1055, 192.168.0.4 : 203.0.113.7 . 1056-1087 }
  }
  chain snat_out { type nat hook postrouting priority srcnat; oifname eth0 meta l4proto { tcp, udp } snat ip to ip saddr map @blocks; }
traffic:
  - { kind: tcp, count: 10 }
  - { kind: tcp, count: 10, from: 192.168.0.4 }
  - { kind: udp, count: 5, from: 192.168.0.4 }
