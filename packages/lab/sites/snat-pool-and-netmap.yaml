about: TCP uses a pool of routed SNAT addresses, and UDP a one-to-one mapping of the inside network.
rules: |
  chain snat_out { type nat hook postrouting priority srcnat;
    oifname eth0 ip protocol tcp snat ip to 203.0.113.16-203.0.113.31 random
    oifname eth0 ip protocol udp snat ip prefix to ip saddr map { 192.168.0.0/24 : 198.51.100.0/24 }
  }
