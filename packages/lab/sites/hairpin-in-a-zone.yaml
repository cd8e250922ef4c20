about: Each inside interface has a conntrack zone, as VyOS gives one to each VRF, and a client reaches a local server through the outside VIP.
source: https://github.com/vyos/vyos-1x/pull/927
hostA: ip address add 192.168.0.4/24 dev eth0
serverHost: A
servers: [192.168.0.4]
rules: |
  chain zones { type filter hook prerouting priority raw; iifname eth1 ct zone set 100; }
  chain dnat_in { type nat hook prerouting priority dstnat; ip daddr 192.168.1.100 dnat ip to 192.168.0.4; }
  chain snat_out { type nat hook postrouting priority srcnat; ct status dnat snat ip to 192.168.0.100; }
traffic:
  - { kind: tcp, count: 10, to: 192.168.1.100 }
  - { kind: udp, count: 5, to: 192.168.1.100 }
