#!/usr/bin/env bash
# debian-root.sh SUITE: prints the directory of a minimal Debian that can boot. It is kept for a week, so change only a copy.
set -euo pipefail
root=${XDG_CACHE_HOME:-$HOME/.cache}/raftwall-test/root-${1:?Usage: debian-root.sh SUITE}
mkdir -p "${root%/*}"
# Two tests may need it at once.
exec 9>"$root.lock"
flock 9

if [[ ! -d $root || -n $(find "$root" -maxdepth 0 -ctime +6) ]]; then
  rm -rf --one-file-system "$root" "$root.new"
  mkdir -p "$root.new"
  unshare --mount mmdebstrap --quiet --variant=apt --include=systemd-sysv,dbus --skip=cleanup/apt/lists "$1" "$root.new" >&2
  rm -f "$root.new/etc/hostname"
  mv "$root.new" "$root"
fi
echo "$root"
