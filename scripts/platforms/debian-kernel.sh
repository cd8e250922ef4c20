#!/usr/bin/env bash
# debian-kernel.sh [--own-clock] COMMAND...: runs a command on Debian 12's own kernel (Linux 6.1) under qemu, and exits with its status.
# The guest has no network. It sees this machine's files, and its changes are discarded.
# The CPU is emulated, so this also works on machines without KVM.
# With --own-clock, the guest has one CPU, and its clock advances by a nanosecond for each instruction. A slow machine then
# makes the command take longer, but no timer in the guest expires because of it.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
# shellcheck source=../apt.sh
source "$here/../apt.sh"
PATH="$PATH:/usr/sbin:/sbin"
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/raftwall-test
# Ends a guest that hangs.
LIMIT=90m

fail() {
  echo "[debian-kernel] $*" >&2
  exit 1
}

kernel_package() {
  apt-cache depends linux-image-amd64 2>/dev/null | awk '/Depends: linux-image-6\.1\./ { print $2 }'
}

# unpack PACKAGE DIRECTORY: downloads a package without installing it, unless DIRECTORY exists.
unpack() {
  [[ -d $2 ]] && return
  echo "[debian-kernel] downloading $1"
  (cd "$work" && apt-get download -qq -o APT::Sandbox::User=root "$1")
  mkdir -p "$CACHE"
  rm -rf "$2.new"
  dpkg-deb --extract "$work/$1"_*.deb "$2.new"
  mv "$2.new" "$2"
}

# Writes busybox, the init script and the modules that mount the root file system.
make_initramfs() {
  local root=$work/initramfs module
  mkdir -p "$root"/{bin,modules}
  cp "$CACHE/busybox/bin/busybox" "$root/bin/"
  install -m 755 "$here/guest-init.sh" "$root/init"
  modprobe --dirname "$kernel" --set-version "$release" --show-depends --all \
    virtio_pci 9pnet_virtio 9p overlay | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
    while read -r module; do
      cp "$module" "$root/modules/"
      basename "$module" >>"$root/modules/order"
    done
  (cd "$root" && find . | bin/busybox cpio -o -H newc 2>/dev/null) >"$work/initramfs.cpio"
}

# Writes the script that the guest runs: the command, in this directory, with the variables that tests read.
make_job() {
  local name
  for name in PATH HOME "${!RAFT@}"; do printf 'export %s=%q\n' "$name" "${!name}"; done
  printf 'mkdir -p /lib/modules/%q\n' "$release"
  printf 'mount --bind %q /lib/modules/%q\n' "$kernel/lib/modules/$release" "$release"
  printf 'mount -t 9p -o trans=virtio,version=9p2000.L work %q\n' "$work"
  # The default depends on the memory, and is too low for the tests here.
  printf 'modprobe nf_conntrack\nsysctl -qw net.netfilter.nf_conntrack_max=262144\n'
  printf 'export RAFTWALL_TEST_SLOWDOWN=4\nip link set lo up\ncd %q\nuname -sr\n' "$PWD"
  printf '%q ' "$@"
  printf '\necho $? >%q\n' "$work/guest-status"
}

processors=(-accel 'tcg,thread=multi,tb-size=1024' -smp 2)
if [[ ${1:-} == --own-clock ]]; then
  processors=(-accel 'tcg,tb-size=1024' -smp 1 -icount shift=0)
  shift
fi
(($# > 0)) || fail 'Usage: debian-kernel.sh [--own-clock] COMMAND...'
[[ $(uname -m) == x86_64 ]] || fail "This machine is $(uname -m). The guest needs its programs for x86_64."
install_packages qemu-system-x86_64=qemu-system-x86 depmod=kmod
# An old package list may name a kernel that the archive no longer has.
[[ -d $CACHE/$(kernel_package)/boot && -d $CACHE/busybox ]] || apt-get update -qq
package=$(kernel_package)
[[ -n $package ]] || fail 'apt has no package of Linux 6.1. Run this on Debian 12.'
release=${package#linux-image-}
kernel=$CACHE/$package

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unpack "$package" "$kernel"
unpack busybox-static "$CACHE/busybox"
[[ -e $kernel/lib/modules/$release/modules.dep ]] || depmod --basedir "$kernel" "$release"
make_initramfs
make_job "$@" >"$work/job.sh"

timeout --foreground "$LIMIT" qemu-system-x86_64 "${processors[@]}" -cpu Nehalem -m 3G \
  -nodefaults -nic none -display none -serial stdio -no-reboot \
  -kernel "$kernel/boot/vmlinuz-$release" -initrd "$work/initramfs.cpio" \
  -append "console=ttyS0 loglevel=3 panic=-1 mitigations=off JOB=$work/job.sh" \
  -virtfs local,path=/,mount_tag=root,security_model=none,readonly=on,multidevs=remap \
  -virtfs "local,path=$work,mount_tag=work,security_model=none" </dev/null
[[ -s $work/guest-status ]] || fail 'The guest stopped before the command had finished. See its output above.'
exit "$(<"$work/guest-status")"
