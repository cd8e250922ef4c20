about: Loopback traffic is not tracked, as in OpenWrt's firewall.
rules: |
  chain raw_in { type filter hook prerouting priority raw; iif lo notrack; }
  chain raw_out { type filter hook output priority raw; oif lo notrack; }
  chain snat_out { type nat hook postrouting priority srcnat; oifname eth0 ip saddr 192.168.0.3 snat ip to 192.168.1.100; }
