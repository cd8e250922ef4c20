# Runs each part of `npm run test:long` in a job of its own, and an hour of random faults with a new seed.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    # 25 minutes for the part, the rest for set-up.
    timeout-minutes: 35
    strategy:
      fail-fast: false
      matrix:
        include:
          - { part: sim, node: 20 }
          - { part: histories, node: 20 }
          - { part: routed-sim, node: 20 }
          - { part: new-seeds, node: 20 }
          - { part: process, node: 20 }
          - { part: kernel, node: 20 }
          - { part: mutation, node: 20 }
          - { part: lab, node: 20 }
          - { part: load, node: 20 }
          - { part: failover, node: 20 }
          - { part: faults, node: 20 }
          - { part: setup, node: 20 }
          - { part: meaning, node: 20 }
          - { part: remedies, node: 20 }
          - { part: sites, node: 20 }
          - { part: routed, node: 20 }
          - { part: steering, node: 20 }
          - { part: parity, node: 20 }
          - { part: restore, node: 20 }
          - { part: layouts, node: 20 }
          - { part: shared, node: 20 }
          - { part: front-ends, node: 20 }
          - { part: full-cores, node: 20 }
          - { part: debian-13, node: 20 }
          - { part: bird-3, node: 20 }
          - { part: new-nft, node: 20 }
          - { part: new-keepalived, node: 20 }
          - { part: soak, node: 20 }
          - { part: verdict, node: 20 }
          - { part: quiet, node: 20 }
          - { part: release, node: 20 }
          - { part: dashboard, node: 20 }
          - { part: package, node: 20 }
          - { part: walk, node: 20 }
          - { part: walk-13, node: 20 }
          - { part: boot, node: 20 }
          - { part: boot-13, node: 20 }
          - { part: install, node: 20 }
          - { part: debian-kernel, node: 20 }
          - { part: debian-daemon, node: 20 }
          - { part: debian-sets, node: 20 }
          - { part: flowtable, node: 20 }
          - { part: interfaces, node: 20 }
          - { part: node-22, node: 22 }
          - { part: node-24, node: 20 }
    container:
      image: node:${{ matrix.node }}-bookworm
      # Network namespaces, mounts, and connection tracking of its own.
      options: --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          # The rolling upgrade begins at an older version.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm run test:long ${{ matrix.part }}
      # A failed lab keeps its logs and data. They contain sockets, which an artifact cannot hold.
      - if: failure()
        run: tar -czf evidence.tar.gz --ignore-failed-read test-reports /var/tmp/raftwall-lab-*
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.part }}
          path: evidence.tar.gz
  soak-hour:
    runs-on: ubuntu-24.04
    timeout-minutes: 80
    container:
      image: node:20-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v4
      - run: bash scripts/setup.sh
      - run: npm run soak -- --minutes 60 --seed ${{ github.run_number }}
