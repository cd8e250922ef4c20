about: A policy gives UDP flows a timeout of an hour, as for VoIP. No copy of a flow can have the policy, and doctor reports that.
source: https://github.com/vyos/vyos-1x/pull/4628
rules: |
  ct timeout voip { protocol udp; l3proto ip; policy = { unreplied: 3600, replied: 3600 }; }
  chain timeouts { type filter hook prerouting priority -199; udp dport 7000 ct timeout set "voip"; }
  chain snat_out { type nat hook postrouting priority srcnat; oifname eth0 ip saddr 192.168.0.3 snat ip to 192.168.1.100; }
traffic: [{ kind: udp, count: 10 }]
doctorFinds: [ruleset.timeout-policy]
