#!/usr/bin/env bash
# Sets the machine up and runs tests, part by part.
#   npm test [PART...]            the gate; it stops after the first part that fails
#   npm run test:long [PART...]   the long tests
#   ... -- --list                 prints each part and its command
# The last line is "N passed, N failed, N skipped". The exit status is 0 only if nothing failed.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

VITEST='node node_modules/vitest/vitest.mjs run'

# Each line is a name and a command. Together they must take less than 20 minutes on 2 cores.
GATE=(
  "unit       $VITEST --project unit --project in-memory --project isolated --project contract"
  "core       $VITEST --project core --coverage"
  "sim        $VITEST --project sim"
  "process    $VITEST --project process chaos-of-three partitions snapshots"
  "kernel     $VITEST --project kernel"
  "cluster    $VITEST --project cluster"
  "parity     $VITEST --project parity"
  "release    $VITEST --project release public-names stored-data rolling-upgrade"
  "dashboard  $VITEST --project dashboard packages/dashboard"
)

# Each must take less than 25 minutes. RAFTWALL_TEST_LONG raises the numbers of seeds, kills and rounds.
LONG=(
  "sim            $VITEST --project sim --project broken-rules packages/raft-ts"
  "histories      $VITEST --project sim replicator/test/sim/simulator"
  "routed-sim     $VITEST --project sim --project broken-rules sim/routed removed-guards"
  "new-seeds      $VITEST --project new-seeds"
  "process        $VITEST --project process"
  "kernel         $VITEST --project kernel --project slow-kernel"
  "mutation       $VITEST --project guards --project mutants"
  "lab            $VITEST --project lab"
  "load           $VITEST --project load"
  "failover       $VITEST --project failover"
  "faults         $VITEST --project faults"
  "setup          $VITEST --project setup"
  "meaning        $VITEST --project unit keepalived-meaning"
  "remedies       $VITEST --project remedies"
  "sites          $VITEST --project sites"
  "routed         scripts/platforms/routing-daemons.sh $VITEST --project routed"
  "steering       scripts/platforms/routing-daemons.sh scripts/platforms/real-clients.sh $VITEST --project steering"
  "parity         $VITEST --project parity"
  "restore        scripts/platforms/routing-daemons.sh $VITEST --project restore"
  "layouts        $VITEST --project layouts"
  "shared         scripts/platforms/site-tools.sh $VITEST --project shared"
  "front-ends     scripts/platforms/front-ends.sh scripts/platforms/debian-13.sh suricata $VITEST --project front-ends"
  "full-cores     $VITEST --project verdict no-false-takeover"
  "debian-13      scripts/platforms/routing-daemons.sh scripts/platforms/debian-13.sh frr,bird2 $VITEST --project routed routing-daemons"
  "bird-3         scripts/platforms/routing-daemons.sh scripts/platforms/debian-13.sh bird3 $VITEST --project routed routing-daemons"
  "new-nft        scripts/platforms/debian-13.sh nftables scripts/platforms/debian-kernel.sh $VITEST --project kernel saved-ruleset"
  "new-keepalived scripts/platforms/debian-13.sh keepalived $VITEST --project new-keepalived"
  "soak           $VITEST --project soak"
  "verdict        $VITEST --project verdict random-faults"
  "quiet          $VITEST --project verdict no-false-alarm"
  "release        $VITEST --project release"
  "dashboard      $VITEST --project dashboard packages/lab"
  "package        $VITEST --project package"
  "walk           scripts/platforms/site-tools.sh $VITEST --project walk"
  "walk-13        env RAFTWALL_WALK_SUITE=trixie scripts/platforms/site-tools.sh $VITEST --project walk walk/newcomer walk/own-tools walk/second-day walk/trial"
  "boot           scripts/platforms/routing-daemons.sh $VITEST --project boot"
  "boot-13        env RAFTWALL_WALK_SUITE=trixie scripts/platforms/routing-daemons.sh $VITEST --project boot"
  "install        $VITEST --project install"
  "debian-kernel  scripts/platforms/debian-kernel.sh $VITEST --project kernel --project slow-kernel packages/netlink packages/keepalived packages/cli"
  "debian-daemon  scripts/platforms/debian-kernel.sh $VITEST --project kernel --project slow-kernel packages/daemon"
  "debian-sets    scripts/platforms/site-tools.sh scripts/platforms/debian-kernel.sh $VITEST --project shared sets"
  "flowtable      scripts/platforms/debian-kernel.sh $VITEST --project flowtable"
  "interfaces     scripts/platforms/debian-kernel.sh $VITEST --project interfaces"
  "node-22        scripts/platforms/node.sh 22 $VITEST --project cluster test-case"
  "node-24        scripts/platforms/packaged-node.sh $VITEST --project cluster test-case"
)

passed=0
failed=0
skipped=0
summary=()

# Prints "PASSED FAILED SKIPPED" of a vitest JSON report; zeros if there is none.
count() {
  node -p '
    const { numPassedTests, numFailedTests, numPendingTests } = require(process.argv[1]);
    [numPassedTests, numFailedTests, numPendingTests].join(" ")
  ' "$1" 2>/dev/null || echo 0 0 0
}

run_part() {
  local name command begin=$SECONDS code good bad left
  read -r name command <<<"$1"
  printf '\n=== %s ===\n' "$name"
  local report=$RAFTWALL_TEST_REPORTS/$name.json
  rm -f "$report"
  $command --reporter=default --reporter=json --outputFile.json="$report"
  code=$?
  read -r good bad left < <(count "$report")
  # An error outside of any test, or a part that ran no test.
  if ((bad == 0 && (code != 0 || good == 0))); then bad=1; fi
  ((passed += good, failed += bad, skipped += left))
  summary+=("$(printf '%-14s %5d passed %4d failed %4d skipped %6d s' "$name" "$good" "$bad" "$left" $((SECONDS - begin)))")
}

usage() {
  echo "npm test [PART...]           ${GATE[*]%% *}"
  echo "npm run test:long [PART...]  ${LONG[*]%% *}"
}

# Prints the line of the part with this name. `npm test` takes long parts too.
find_part() {
  local part
  for part in "${parts[@]}" "${LONG[@]}"; do
    if [[ ${part%% *} == "$1" ]]; then echo "$part" && return; fi
  done
  echo "There is no part \"$1\" here." >&2
  usage >&2
  return 1
}

if [[ ${1:-} == --long ]]; then
  shift
  parts=("${LONG[@]}")
  export RAFTWALL_TEST_LONG=1
else
  parts=("${GATE[@]}")
  unset RAFTWALL_TEST_LONG
fi
case ${1:-} in
  --list) printf '%s\n' "${parts[@]}" && exit ;;
  --help | -h) usage && exit ;;
esac
chosen=()
for name in "$@"; do chosen+=("$(find_part "$name")") || exit 2; done
(($# > 0)) || chosen=("${parts[@]}")

# The JSON reports have the time of every test.
export RAFTWALL_TEST_REPORTS=$PWD/test-reports
mkdir -p "$RAFTWALL_TEST_REPORTS"
if bash scripts/setup.sh; then
  SECONDS=0
  for part in "${chosen[@]}"; do
    run_part "$part"
    [[ $failed -eq 0 || -v RAFTWALL_TEST_LONG ]] || break
  done
  printf '\n=== summary: %d s after set-up ===\n' "$SECONDS"
  printf '%s\n' "${summary[@]}"
else
  failed=1
fi
printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
((failed == 0))
