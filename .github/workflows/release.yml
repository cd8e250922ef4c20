# For a version tag: builds the packages and the image, and drafts a release.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  packages:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    container:
      image: node:lts-bookworm
      # Network namespaces, mounts, and connection tracking of its own.
      options: --privileged
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./lerna.json").version')"
      - run: scripts/platforms/packaged-node.sh npm test cluster package
      - run: npm run dist
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: dist
  draft:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: dist
          merge-multiple: true
      - name: Build the image
        run: |
          dpkg-deb --extract dist/raftwall_*_amd64.deb context
          docker build --file deploy/container/Containerfile --tag "raftwall:$GITHUB_REF_NAME" context
          docker run --rm "raftwall:$GITHUB_REF_NAME" --version
          docker save "raftwall:$GITHUB_REF_NAME" | gzip >"dist/raftwall-image-$GITHUB_REF_NAME-amd64.tar.gz"
      - run: sha256sum -- raftwall* >SHA256SUMS
        working-directory: dist
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." dist/*
        env:
          GH_TOKEN: ${{ github.token }}
