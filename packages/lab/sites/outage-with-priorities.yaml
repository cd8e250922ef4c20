about: Sessions begin on the only firewall that has power. Then fw1, which has the highest priority, boots.
priorities: [101, 100, 100]
event: outage
traffic: [{ kind: tcp, count: 130 }]
