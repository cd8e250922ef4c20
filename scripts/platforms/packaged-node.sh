#!/usr/bin/env bash
# Runs a command with the Node.js that the packages carry as `node`.
set -euo pipefail
: "${1:?Usage: packaged-node.sh COMMAND...}"
runtime=$(bash "$(dirname "$0")/../../deploy/packages/node.sh")
cat "$runtime/ORIGIN" >&2
PATH=$runtime/bin:$PATH exec "$@"
