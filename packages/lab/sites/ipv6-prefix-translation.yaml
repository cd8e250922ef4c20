about: NAT66 maps the inside prefix to a routed one, and the firewalls have no IPv4 VIP.
source: https://github.com/vyos/vyos-1x/pull/762
vips: ["fd00:a::100/64 dev eth1", "fd00:b::100/64 dev eth0"]
hostB: ip route add 2001:db8:7::/64 via fd00:b::100
servers: ["fd00:b::3"]
rules: |
  chain snat_out { type nat hook postrouting priority srcnat;
    oifname eth0 ip6 daddr fd00:b::3 meta l4proto { tcp, udp } snat ip6 prefix to ip6 saddr map { fd00:a::/64 : 2001:db8:7::/64 }
  }
traffic:
  - { kind: tcp, count: 10, from: "fd00:a::3", to: "fd00:b::3" }
  - { kind: udp, count: 5, from: "fd00:a::3", to: "fd00:b::3" }
