about: The SNAT address is a VIP that a reload of keepalived adds, and raftwall.yaml does not list.
reloadAdds: [192.168.1.101/24 dev eth0]
rules: "chain snat_out { type nat hook postrouting priority srcnat; oifname eth0 snat ip to 192.168.1.101; }"
