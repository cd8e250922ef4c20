about: ignoreAddresses contains the SNAT VIP, so its flows are lost, and the checks report that.
capture: { filter: { ignoreAddresses: [127.0.0.0/8, 224.0.0.0/4, 192.168.1.96/28] } }
rules: "chain snat_out { type nat hook postrouting priority srcnat; meta l4proto tcp oifname eth0 snat ip to 192.168.1.100; }"
traffic:
  - { kind: tcp, count: 5, lost: ignored-address }
  - { kind: udp, count: 5 }
