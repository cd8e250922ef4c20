#!/usr/bin/env bash
# Runs a command with the programs installed that fill sets and set firewalls up.
set -euo pipefail
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../apt.sh"
PATH="$PATH:/usr/sbin:/sbin"

install_packages dnsmasq=dnsmasq-base fail2ban-server=fail2ban ansible-playbook=ansible-core crm_simulate=pacemaker-cli-utils
exec "$@"
