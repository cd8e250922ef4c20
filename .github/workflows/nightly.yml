# Runs each part of the long tests in a job of its own, with all repetitions and new seeds.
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
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        part: [simulate, faults, sites, operate, endure, boot, packages, new-programs, old-kernel]
    steps:
      - uses: actions/checkout@v4
        with:
          # The rolling upgrade begins at an older version.
          fetch-depth: 0
      # It installs other versions of Node.js.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
      # One test needs a million flows, and these limits are read-only in a container.
      - if: matrix.part == 'endure'
        run: |
          sudo modprobe nf_conntrack
          sudo sysctl net.netfilter.nf_conntrack_buckets=2000000 net.netfilter.nf_conntrack_max=2000000
      - run: >
          docker run --privileged --init --workdir /raftwall
          --volume "$PWD:/raftwall" --volume /var/tmp:/var/tmp
          --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba"
          node:20-bookworm
          sh -ec 'git config --global --add safe.directory "*"; npm run test:long -- --nightly ${{ matrix.part }}'
      # A failed lab keeps its logs and data. They contain sockets, which an artifact cannot hold.
      - if: failure()
        run: sudo tar -czf evidence.tar.gz --ignore-failed-read test-reports /var/tmp/raftwall-lab-*
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.part }}
          path: evidence.tar.gz
