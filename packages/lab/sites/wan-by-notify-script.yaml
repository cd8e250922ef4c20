about: The outside address is no VIP. A notify script adds it on the MASTER, two seconds late, and doctor cannot know that it moves.
source: https://github.com/NethServer/nethsecurity/issues/1547
vips: [192.168.0.100/24 dev eth1]
instance: |
  notify_master "/bin/sh -c 'sleep 2; ip address show eth1 | grep -q 192.168.0.100/ && ip address add 192.168.1.100/24 dev eth0'"
  notify_backup "/bin/ip address delete 192.168.1.100/24 dev eth0"
masterIsUp: ip address show eth0 | grep -q 192.168.1.100/
# In place of the gratuitous ARP that the script would send.
hostB: |
  sysctl -q net.ipv4.neigh.eth0.ucast_solicit=0 net.ipv4.neigh.eth0.base_reachable_time_ms=300
  sysctl -q net.ipv4.neigh.eth0.delay_first_probe_time=0 net.ipv4.neigh.eth0.retrans_time_ms=200
doctorFinds: [ruleset.snat-own]
