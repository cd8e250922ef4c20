about: keepalived uses a virtual MAC address.
instance: use_vmac
