about: The firewall answers each SYN itself and then shifts sequence numbers and timestamps for the life of the connection.
source: https://github.com/vyos/vyos-1x/pull/2295
firewall: sysctl -q net.netfilter.nf_conntrack_tcp_loose=0
rules: |
  chain untracked_syn { type filter hook prerouting priority raw; iifname eth1 tcp dport 7000-7199 tcp flags syn notrack; }
  chain proxy { type filter hook forward priority filter - 1;
    iifname eth1 tcp dport 7000-7199 ct state invalid,untracked synproxy mss 1460 wscale 7 timestamp sack-perm
  }
traffic:
  - { kind: tcp, count: 15 }
  - { kind: tcp, count: 5, quiet: true }
