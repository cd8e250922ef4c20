about: The outside address is no VIP. A notify script adds and announces it on the MASTER, three seconds late, and doctor cannot know that it moves.
source: https://github.com/NethServer/nethsecurity/issues/1547
vips: [192.168.0.100/24 dev eth1]
instance: |
  notify_master "/bin/sh -c 'sleep 3; ip address show eth1 | grep -q 192.168.0.100/ && ip address add 192.168.1.100/24 dev eth0 && arping -q -U -c 1 -I eth0 192.168.1.100'"
  notify_backup "/bin/ip address delete 192.168.1.100/24 dev eth0"
masterIsUp: ip address show eth0 | grep -q 192.168.1.100/
doctorFinds: [ruleset.snat-own]
