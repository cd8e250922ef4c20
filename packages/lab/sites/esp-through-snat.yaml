about: ESP, GRE and ping through SNAT, with the default filter.
traffic: [{ kind: esp }, { kind: gre }, { kind: icmp }]
