#!/usr/bin/env bash
# Runs a command with the programs installed that write firewall rules.
set -euo pipefail
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../apt.sh"
PATH="$PATH:/usr/sbin:/sbin"

had_firewalld=$(command -v firewalld || true)
install_packages firewalld=firewalld dbus-daemon=dbus shorewall=shorewall fail2ban-server=fail2ban \
  wg-quick=wireguard-tools wireguard-go=wireguard-go
# Its package enables it, and it would filter this machine's traffic after the next boot.
if [[ -z $had_firewalld ]] && command -v systemctl >/dev/null; then systemctl --quiet disable firewalld; fi
exec "$@"
