about: The NAT addresses are on lo of every firewall, and an operator has listed them as virtual IPs.
cluster: { virtualAddresses: [192.168.0.100, 192.168.1.100, 203.0.113.7, 203.0.113.8] }
doctorFinds: [keepalived.virtual-addresses]
firewall: ip address add 203.0.113.7/32 dev lo; ip address add 203.0.113.8/32 dev lo
rules: |
  chain dnat_in { type nat hook prerouting priority dstnat; ip daddr 203.0.113.8 dnat ip to 192.168.1.3; }
  chain snat_out { type nat hook postrouting priority srcnat; oifname eth0 snat ip to 203.0.113.7; }
traffic:
  - { kind: tcp, count: 10 }
  - { kind: tcp, count: 10, to: 203.0.113.8 }
