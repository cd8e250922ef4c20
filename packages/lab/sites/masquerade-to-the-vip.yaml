about: The only public address is the VIP, and MASQUERADE picks it. The kernel deletes these flows whenever the VIP leaves.
vips: [192.168.0.100/24 dev eth1, 198.51.100.1/24 dev eth0]
hostB: ip address add 198.51.100.3/24 dev eth0
servers: [198.51.100.3]
rules: "chain snat_out { type nat hook postrouting priority srcnat; oifname eth0 ip saddr 192.168.0.3 masquerade; }"
traffic:
  - { kind: tcp, count: 20, to: 198.51.100.3 }
  - { kind: udp, count: 5, to: 198.51.100.3 }
