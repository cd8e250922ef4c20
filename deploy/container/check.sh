#!/usr/bin/env bash
# Builds the container by its Containerfile, without a registry, and starts its programs once: `npm run container`.
# The base is a fresh Debian. It needs root, buildah, mmdebstrap and Debian's archive.
set -euo pipefail
cd "$(dirname "$0")/../.."
directory=$(mktemp -d)
export STORAGE_DRIVER=vfs BUILDAH_ISOLATION=chroot
storage=(--root "$directory/store" --runroot "$directory/run")
trap 'buildah "${storage[@]}" rm --all >/dev/null 2>&1; rm -rf "$directory"' EXIT

make_base() {
  local base
  mmdebstrap --quiet --variant=apt bookworm "$directory/base.tar"
  base=$(buildah "${storage[@]}" from scratch)
  buildah "${storage[@]}" add --quiet "$base" "$directory/base.tar" /
  buildah "${storage[@]}" commit --quiet "$base" localhost/base
}

build() {
  bash deploy/packages/build.sh --no-build --fast --output "$directory" deb
  dpkg-deb --extract "$directory"/raftwall_*.deb "$directory/context"
  buildah "${storage[@]}" build --format docker --build-arg BASE=localhost/base \
    --file deploy/container/Containerfile --tag raftwall "$directory/context"
}

try() {
  local container version
  container=$(buildah "${storage[@]}" from localhost/raftwall)
  for program in raftwalld raftwall; do
    version=$(buildah "${storage[@]}" run "$container" -- "$program" --version)
    printf '%s in the container: version %s\n' "$program" "$version"
  done
}

make_base
build
try
