about: A routed IPv6 firewall whose only VIP is fe80::1, on both sides.
vips: [fe80::1/64 dev eth1, fe80::1/64 dev eth0]
cluster: { virtualAddresses: ["fe80::1%eth1", "fe80::1%eth0"] }
hostA: ip -6 route replace default via fe80::1 dev eth0
hostB: ip -6 route replace default via fe80::1 dev eth0
rules: ""
servers: ["fd00:b::3"]
traffic: [{ kind: tcp, count: 20, from: "fd00:a::3", to: "fd00:b::3" }]
