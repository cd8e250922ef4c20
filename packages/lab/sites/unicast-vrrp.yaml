about: VRRP adverts are sent by unicast.
instance: |
  unicast_src_ip $OWN
  unicast_peer {
  $PEERS
  }
