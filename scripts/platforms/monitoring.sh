#!/usr/bin/env bash
# Runs a command with Prometheus and Alertmanager installed.
set -euo pipefail
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../apt.sh"
PATH="$PATH:/usr/sbin:/sbin"

install_packages prometheus=prometheus prometheus-alertmanager=prometheus-alertmanager
exec "$@"
