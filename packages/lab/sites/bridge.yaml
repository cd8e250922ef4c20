about: A bridging firewall with br_netfilter. VRRP runs on the members' link, and only the MASTER's bridge forwards.
vips: [10.77.0.100/24 dev eth2]
# After a crash both standbys may be MASTER for a moment. Two bridges that are up make a loop, so the script waits for the winner.
instance: |
  notify_master "/bin/sh -c 'sleep 0.5; ip address show eth2 | grep -q 10.77.0.100/ && ip link set br0 up'"
  notify_backup "/bin/ip link set br0 down"
masterIsUp: ip link show br0 up | grep -q br0
firewall: |
  ip link add br0 type bridge forward_delay 0 nf_call_iptables 1
  for port in eth0 eth1; do ip address flush dev $port; ip link set $port master br0; done
# A host whose path is dead soon sends an ARP broadcast, from which the switches learn the new one.
hostA: |
  ip address add 192.168.5.3/24 dev eth0
  sysctl -q net.ipv4.neigh.eth0.ucast_solicit=0 net.ipv4.neigh.eth0.base_reachable_time_ms=300
  sysctl -q net.ipv4.neigh.eth0.delay_first_probe_time=0 net.ipv4.neigh.eth0.retrans_time_ms=200
hostB: |
  ip address add 192.168.5.4/24 dev eth0
  sysctl -q net.ipv4.neigh.eth0.ucast_solicit=0 net.ipv4.neigh.eth0.base_reachable_time_ms=300
  sysctl -q net.ipv4.neigh.eth0.delay_first_probe_time=0 net.ipv4.neigh.eth0.retrans_time_ms=200
rules: ""
servers: [192.168.5.4]
traffic: [{ kind: tcp, count: 20, from: 192.168.5.3, to: 192.168.5.4 }]
