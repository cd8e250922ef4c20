#!/usr/bin/env bash
# Sets the machine up and runs tests. `--help` lists the parts and options.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/checkout.sh
check_node
exec node scripts/runner/main.js "$@"
