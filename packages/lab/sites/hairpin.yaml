about: A client reaches a server on its own network through the outside VIP.
hostA: ip address add 192.168.0.4/24 dev eth0
serverHost: A
servers: [192.168.0.4]
rules: |
  chain dnat_in { type nat hook prerouting priority dstnat; ip daddr 192.168.1.100 dnat ip to 192.168.0.4; }
  chain snat_out { type nat hook postrouting priority srcnat; ct status dnat snat ip to 192.168.0.100; }
traffic: [{ kind: tcp, count: 20, to: 192.168.1.100 }]
