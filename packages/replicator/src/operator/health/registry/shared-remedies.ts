// The steps that several remedies share. The troubleshooting page has each once.
export const rejoin =
  'run `systemctl stop raftwalld` and `raftwall reset --yes` there, and follow the steps that it prints';
export const renew =
  'Check the clocks. With peers.tls.caKey, raftwalld renews its own certificate: fix the error "Could not renew" in its log, and run `systemctl reload raftwalld`. Otherwise replace the file; that needs no restart.';
export const allowAsymmetry =
  'Set `replication.asymmetric: true` and run `systemctl restart raftwalld` on every firewall, one at a time. Where the firewalls share their segments, add the section steering instead.';
export const accept = 'If the difference is intended, list it in comparison.ignore.';
export const pairFailover =
  'A pair fails over without a witness only in the VRRP modes follow and lead.';
