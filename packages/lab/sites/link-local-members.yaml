about: The members reach one another by link-local addresses.
firewall: ip address add fe80::$N/64 dev eth2 nodad
cluster:
  members:
    - { id: fw1, address: "[fe80::1%eth2]:7650" }
    - { id: fw2, address: "[fe80::2%eth2]:7650" }
    - { id: fw3, address: "[fe80::3%eth2]:7650" }
