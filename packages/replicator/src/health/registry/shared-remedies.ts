// The steps that several remedies share.
export const rejoin =
  'run `systemctl stop raftwalld` and `raftwall reset --yes` there, and follow the printed steps';
export const renew =
  'Check the clocks. If peers.tls.caKey is set, raftwalld should renew its own certificate. In that case, fix the error "Could not renew" in its log, and run `systemctl reload raftwalld`. Otherwise replace the certificate file yourself. That needs no restart.';
export const allowAsymmetry =
  'Set `replication.asymmetric: true` and run `systemctl restart raftwalld` on every firewall, one at a time. If all firewalls are on the same Ethernet segments, add the section steering to raftwall.yaml instead.';
export const accept = 'If the difference is intended, list it in comparison.ignore.';
export const pairFailover =
  'A pair needs a witness to fail over only in the VRRP mode strict, or without VRRP.';

/** The oldest release with which this one forms a cluster. */
export const previousRelease = '0.6.0';

export const upgradeSteps = `upgrade to ${previousRelease} first, or stop all members and upgrade them together`;

export const noDowngrade = 'the cluster cannot be downgraded any more, so upgrade that member';
