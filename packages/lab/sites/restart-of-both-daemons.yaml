about: keepalived and raftwalld of the active firewall restart together.
event: restart-daemons
