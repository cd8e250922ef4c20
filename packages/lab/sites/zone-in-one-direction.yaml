about: Only the original direction has a conntrack zone, and SNAT makes the replies unique, as VyOS does for a VRF.
source: https://github.com/vyos/vyos-1x/pull/5431
rules: |
  chain zones { type filter hook prerouting priority raw; iifname eth1 ip saddr 192.168.0.3 ct original zone set 100; }
  chain snat_out { type nat hook postrouting priority srcnat; oifname eth0 ip saddr 192.168.0.3 snat ip to 192.168.1.100; }
