#!/usr/bin/env bash
# Sets the machine up and shows the test case: firewalls that lose power, without raftwall and with it.
set -euo pipefail
cd "$(dirname "$0")/.."
readonly USAGE='npm start             runs the demo and removes it
npm start -- --keep   leaves a cluster running with traffic, for you to watch and power off'
case $* in
  '' | --keep) ;;
  --help | -h) echo "$USAGE" && exit ;;
  *) printf 'Unknown argument: %s\n%s\n' "$*" "$USAGE" >&2 && exit 2 ;;
esac
bash scripts/setup.sh --demo
PATH=$PATH:/usr/sbin:/sbin exec node packages/lab/dist/demo.js "$@"
