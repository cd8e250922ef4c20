about: A routed IPv6 firewall whose only VIP is fe80::1, on both sides.
vips: [fe80::1/64 dev eth1, fe80::1/64 dev eth0]
cluster: { virtualAddresses: ["fe80::1%eth1", "fe80::1%eth0"] }
# Every firewall also has that address permanently, on an interface without VRRP.
firewall: ip link add mgmt0 type bridge; ip link set mgmt0 up; ip address add fe80::1/64 dev mgmt0 nodad
hostA: ip -6 route replace default via fe80::1 dev eth0
hostB: ip -6 route replace default via fe80::1 dev eth0
rules: ""
servers: ["fd00:b::3"]
traffic: [{ kind: tcp, count: 20, from: "fd00:a::3", to: "fd00:b::3" }]
