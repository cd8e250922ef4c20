#!/usr/bin/env bash
# debian-13.sh PACKAGE[,PACKAGE...] COMMAND...: runs a command with Debian 13's frr, bird2, bird3 or nftables first in PATH.
# The packages are unpacked with their libraries, and not installed.
set -euo pipefail
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../apt.sh"
PATH="$PATH:/usr/sbin:/sbin"
: "${2:?Usage: debian-13.sh PACKAGE[,PACKAGE...] COMMAND...}"
root=${XDG_CACHE_HOME:-$HOME/.cache}/raftwall-test/debian-13-$1

# Writes a script for each program that starts it with Debian 13's loader and libraries.
write_launchers() {
  local program lib
  lib=$root/usr/lib/$(uname -m)-linux-gnu
  mkdir "$root/launchers.new"
  for program in "$root"/usr/{sbin/{nft,bird},bin/vtysh,lib/frr/{zebra,mgmtd,staticd,bfdd,bgpd}}; do
    [[ -e $program ]] || continue
    printf '#!/bin/bash\nXTABLES_LIBDIR=%q exec %q --library-path %q %q "$@"\n' \
      "$lib/xtables" "$lib"/ld-linux-* "$lib:$lib/frr" "$program" >"$root/launchers.new/${program##*/}"
  done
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
