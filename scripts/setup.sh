#!/usr/bin/env bash
# Makes this machine able to build raftwall and to run its lab: Debian packages, npm packages, the
# build, and a look at what the kernel can do. It may be run again at any time.
# With --demo it prepares only what the demo needs, and works without root. --bench adds the benchmarks' programs.
set -euo pipefail
cd "$(dirname "$0")/.."

source scripts/apt.sh
source scripts/checkout.sh

# COMMAND=PACKAGE
DEMO=(
  ip=iproute2 sysctl=procps keepalived=keepalived conntrack=conntrack iptables=iptables nft=nftables
  sshd=openssh-server ssh=openssh-client mount=mount unshare=util-linux
)
TESTS=(
  conntrackd=conntrackd ipset=ipset openssl=openssl perl=perl promtool=prometheus faketime=faketime
  chromium=chromium prlimit=util-linux mkfs.ext4=e2fsprogs tc=iproute2 tcpdump=tcpdump ping=iputils-ping
  systemd-analyze=systemd strace=strace lintian=lintian groff=groff-base mmdebstrap=mmdebstrap shellcheck=shellcheck
  dpkg-deb=dpkg adduser=adduser rpmbuild=rpm rpmlint=rpmlint secilc=secilc systemd-nspawn=systemd-container
  arping=iputils-arping
)
BENCH=(iperf3=iperf3 wrk=wrk nginx=nginx-light)
PATH="$PATH:/usr/sbin:/sbin"

check_node
if [[ ${1:-} == --demo ]]; then
  install_packages "${DEMO[@]}"
else
  [[ $(id -u) -eq 0 ]] || fail 'root is needed: the lab makes network namespaces (run it with sudo)'
  install_packages "${DEMO[@]}" "${TESTS[@]}"
  if [[ ${1:-} == --bench ]]; then install_packages "${BENCH[@]}"; fi
fi
if [[ -w /run ]]; then bash scripts/check-kernel.sh; else bash scripts/without-root.sh bash scripts/check-kernel.sh; fi
if [[ -w . ]]; then
  build_checkout
elif [[ ! -e packages/lab/dist/demo.js ]]; then
  fail "$PWD is not built, and you cannot write to it. Use a clone of your own."
fi
