#!/usr/bin/env bash
# old-nft.sh COMMAND...: runs a command with Debian 11's nft 0.9.8 first in PATH. It stands for nft 1.0.2 of Ubuntu 22.04, which Debian does not have.
set -euo pipefail
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../apt.sh"
root=${XDG_CACHE_HOME:-$HOME/.cache}/raftwall-test/debian-11-nftables

if [[ ! -x $root/launchers/nft ]]; then
  install_packages mmdebstrap=mmdebstrap
  rm -rf "$root"
  mkdir -p "$root"
  mmdebstrap --quiet --variant=extract --include=nftables bullseye "$root"
  # The machine's own C library is newer, and serves too.
  mkdir "$root"/{launchers,libraries}
  cp "$root"/usr/lib/*/libnft{ables,nl}.so.* "$root/libraries"
  printf '#!/bin/sh\nLD_LIBRARY_PATH=%q exec %q "$@"\n' "$root/libraries" "$root/usr/sbin/nft" >"$root/launchers/nft"
  chmod +x "$root/launchers/nft"
fi
PATH="$root/launchers:$PATH" exec "$@"
