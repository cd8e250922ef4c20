about: Connections to a VIP are spread over two servers, so only the conntrack entry has each one's server.
hostB: ip address add 192.168.1.4/24 dev eth0
servers: [192.168.1.3, 192.168.1.4]
rules: |
  chain dnat_in { type nat hook prerouting priority dstnat;
    ip daddr 192.168.0.100 dnat ip to numgen inc mod 2 map { 0 : 192.168.1.3, 1 : 192.168.1.4 }
  }
traffic:
  - { kind: tcp, count: 20, to: 192.168.0.100 }
  - { kind: udp, count: 6, to: 192.168.0.100 }
