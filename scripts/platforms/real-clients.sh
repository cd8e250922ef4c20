#!/usr/bin/env bash
# Runs a command with the clients and servers of the steering tests installed.
set -euo pipefail
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../apt.sh"
PATH="$PATH:/usr/sbin:/sbin"

install_packages curl=curl dnsmasq=dnsmasq-base vsftpd=vsftpd traceroute=traceroute
exec "$@"
