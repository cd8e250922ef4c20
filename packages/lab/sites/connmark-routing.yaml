about: The connection mark selects a routing table, and only that table has the route to the server.
hostB: ip address add 198.51.100.9/32 dev lo
firewall: ip rule add fwmark 7 table 100; ip route add default via 192.168.1.3 table 100
servers: [192.168.1.3, 198.51.100.9]
rules: |
  chain marking { type filter hook prerouting priority mangle;
    ct state new ip daddr 198.51.100.9 ct mark set 7
    iifname eth1 meta mark set ct mark
  }
  chain snat_out { type nat hook postrouting priority srcnat; oifname eth0 ip saddr 192.168.0.3 snat ip to 192.168.1.100; }
traffic:
  - { kind: tcp, count: 10, to: 198.51.100.9 }
  - { kind: tcp, count: 10 }
