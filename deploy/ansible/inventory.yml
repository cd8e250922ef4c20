firewalls:
  # The MASTER first, and then by falling VRRP priority.
  hosts:
    fw1: { raftwall_address: 10.77.0.1 }
    fw2: { raftwall_address: 10.77.0.2 }
    fw3: { raftwall_address: 10.77.0.3 }
  vars:
    raftwall_cluster: edge
    # Leave these out if the firewalls have a keepalived.conf.
    raftwall_init_options: [--vip, 192.168.0.100, --vip, 192.168.1.100]
    raftwall_settings:
      replication:
        rules:
          - { match: { protocols: [tcp], ports: [22] }, mode: sync }
