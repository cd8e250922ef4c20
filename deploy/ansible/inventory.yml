firewalls:
  hosts:
    fw1: { raftwall_address: 10.77.0.1, vrrp_priority: 150 }
    fw2: { raftwall_address: 10.77.0.2, vrrp_priority: 140 }
  vars:
    # Any keys of raftwall.yaml. The playbook adds cluster.members and peers.secretFile.
    raftwall_config:
      cluster: { name: edge }
      vrrp: { instance: { group: G1 } }

    # Optional: one nftables ruleset for all firewalls.
    # raftwall_rules: site.nft

    # Leave the rest out if the firewalls have their own keepalived.conf.
    raftwall_keepalived_template: keepalived.conf.j2
    vrrp_instances:
      - { name: inside, interface: eth1, router_id: 51, vip: 192.168.0.100/24 }
      - { name: outside, interface: eth0, router_id: 52, vip: 192.168.1.100/24 }
