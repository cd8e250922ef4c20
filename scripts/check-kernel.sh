#!/usr/bin/env bash
# Checks that the kernel has what the lab needs.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/checkout.sh

# Tries what the lab does, in namespaces of its own.
check_kernel() {
  local probe
  probe="rw$(od -An -N2 -tx1 /dev/urandom | tr -d ' \n')-probe"
  ip netns add "$probe" 2>/dev/null ||
    fail 'this kernel or container makes no network namespaces (CONFIG_NET_NS, CAP_SYS_ADMIN)'
  # shellcheck disable=SC2064
  trap "ip netns delete $probe; rm -f /tmp/$probe" EXIT
  attempt "$probe" 'bridges (CONFIG_BRIDGE)' ip link add br0 type bridge
  attempt "$probe" 'veth pairs (CONFIG_VETH)' ip link add v0 type veth peer name v1
  attempt "$probe" 'connection tracking over netlink (CONFIG_NF_CT_NETLINK)' conntrack -L
  attempt "$probe" 'iptables with -m state' \
    iptables -A FORWARD -m state --state INVALID -j LOG
  attempt "$probe" 'source NAT by iptables' \
    iptables -t nat -A POSTROUTING -s 192.0.2.1 -j SNAT --to 192.0.2.2
  attempt "$probe" 'IPv6 source NAT by ip6tables' \
    ip6tables -t nat -A POSTROUTING -s 2001:db8::1 -j SNAT --to 2001:db8::2
  attempt "$probe" 'nf_conntrack_tcp_loose per namespace' \
    sysctl -q -w net.netfilter.nf_conntrack_tcp_loose=0
  ip netns delete "$probe"
  rm -f "/tmp/$probe"
  trap - EXIT
  say 'kernel: namespaces, bridges, connection tracking and NAT work'
}

attempt() {
  local probe=$1 what=$2
  shift 2
  ip netns exec "$probe" "$@" >"/tmp/$probe" 2>&1 ||
    fail "the kernel lacks what the lab needs: $what; \"$*\" says: $(tail -n 1 "/tmp/$probe")"
}

check_kernel
