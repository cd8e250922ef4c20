#!/usr/bin/env bash
# Runs a command with BIRD 2 and FRR installed.
set -euo pipefail
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../apt.sh"
PATH="$PATH:/usr/sbin:/sbin"

install_packages bird=bird2 vtysh=frr
exec "$@"
