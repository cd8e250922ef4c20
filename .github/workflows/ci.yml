# Runs `.ci/run`, which does all the work and runs anywhere: a Debian 12 machine, root, Node.js.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true
jobs:
  everything:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container:
      image: node:20-bookworm
      # Network namespaces, mounts, and connection tracking of its own.
      options: --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          # The rolling upgrade begins at an older version.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update
      - run: .ci/run
