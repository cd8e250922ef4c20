about: UDP is masqueraded to each firewall's own address, so it is lost, and the checks report that.
rules: |
  chain snat_out { type nat hook postrouting priority srcnat;
    oifname eth0 ip saddr 192.168.0.3 ip protocol udp masquerade
    oifname eth0 ip saddr 192.168.0.3 snat ip to 192.168.1.100
  }
traffic:
  - { kind: tcp, count: 10 }
  - { kind: udp, count: 5, lost: nat-to-firewall }
