#!/usr/bin/env bash
# debian-13.sh PACKAGE[,PACKAGE...] COMMAND...: runs a command with Debian 13's frr, bird2, bird3, keepalived, nftables or suricata first in PATH.
# The packages are unpacked with their libraries, and not installed.
set -euo pipefail
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../apt.sh"
PATH="$PATH:/usr/sbin:/sbin"
: "${2:?Usage: debian-13.sh PACKAGE[,PACKAGE...] COMMAND...}"
root=${XDG_CACHE_HOME:-$HOME/.cache}/raftwall-test/debian-13-$1

# keepalived exits unless it can read its build options in /etc. A path of the same length makes it read them from a descriptor.
relocate_keepalived() {
  local options=/etc/keepalived/keepalived.config-opts descriptor=/dev/fd/9
  while ((${#descriptor} < ${#options})); do descriptor=/$descriptor; done
  LC_ALL=C sed -i "s,$options,$descriptor," "$root/usr/sbin/keepalived"
  printf 'exec 9<%q\n' "$root$options" | sed -i '1r /dev/stdin' "$root/launchers.new/keepalived"
}

# Writes a script for each program that starts it with Debian 13's loader and libraries.
write_launchers() {
  local program lib
  lib=$root/usr/lib/$(uname -m)-linux-gnu
  mkdir "$root"/{launchers.new,loaders}
  for program in "$root"/usr/{sbin/{nft,bird,keepalived},bin/{vtysh,suricata},lib/frr/{zebra,mgmtd,staticd,bfdd,bgpd}}; do
    [[ -e $program ]] || continue
    # A process is named after the file that was executed, and raftwalld finds keepalived by its name.
    ln -s "$lib"/ld-linux-* "$root/loaders/${program##*/}"
    printf '#!/bin/bash\nXTABLES_LIBDIR=%q exec %q --library-path %q %q "$@"\n' \
      "$lib/xtables" "$root/loaders/${program##*/}" "$lib:$lib/frr" "$program" >"$root/launchers.new/${program##*/}"
  done
  [[ ! -e $root/usr/sbin/keepalived ]] || relocate_keepalived
  chmod +x "$root"/launchers.new/*
  mv "$root/launchers.new" "$root/launchers"
}

if [[ ! -d $root/launchers ]]; then
  install_packages mmdebstrap=mmdebstrap
  rm -rf "$root"
  mkdir -p "$root"
  mmdebstrap --quiet --variant=extract --include="$1" trixie "$root"
  write_launchers
fi
PATH="$root/launchers:$PATH" exec "${@:2}"
