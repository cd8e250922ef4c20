#!/usr/bin/env bash
# without-root.sh COMMAND...: runs a command as root of a user namespace, with its own network and its own /run.
set -euo pipefail
enter=(unshare --user --map-root-user --net --mount sh -c 'mount -t tmpfs tmpfs /run && exec "$@"' sh)
if ! problem=$("${enter[@]}" true 2>&1); then
  cat >&2 <<EOF
[setup] Without root, the demo needs unprivileged user namespaces, and this system does not allow them ($problem).
[setup] Run it with sudo. Or check the sysctls user.max_user_namespaces, kernel.unprivileged_userns_clone and kernel.apparmor_restrict_unprivileged_userns.
EOF
  exit 1
fi
exec "${enter[@]}" perl "$(dirname "$0")/ignore-setgroups.pl" "$@"
