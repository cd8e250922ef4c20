#!/usr/bin/env bash
# Prints the directory of the Node.js that the packages carry, and fetches it the first time.
# The directory has bin/node, LICENSE and ORIGIN. conda-forge's build also has libraries, in lib.
set -euo pipefail
# shellcheck source=scripts/checkout.sh
source "$(dirname "$0")/../../scripts/checkout.sh"
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../../scripts/apt.sh"

# The checksums are from the release's announcement on nodejs.org.
readonly VERSION=24.22.3
declare -rA SHA256=(
  [x64]=061ec3e3062115705b56b51fa9cc330ab50d34b6969387d4e4b1a50c6809acc2
  [arm64]=261af2af250dfd7e9f25cf151d1b2713a0adf8f10a9ad116c4947f68627affe8
)

platform=$(node -p process.arch)
[[ -v SHA256[$platform] ]] || fail "No Node.js is pinned for $platform. Use x86-64 or arm64."
name=node-v$VERSION-linux-$platform
url=${NODEJS_ORG_MIRROR:-https://nodejs.org/dist}/v$VERSION/$name.tar.gz
cache=${XDG_CACHE_HOME:-$HOME/.cache}/raftwall

# unpack_release ARCHIVE TARGET
unpack_release() {
  [[ $(sha256sum <"$1") == "${SHA256[$platform]}  -" ]] ||
    fail "$url does not have the SHA-256 checksum ${SHA256[$platform]}. Check NODEJS_ORG_MIRROR and your proxy."
  tar -C "$2" --no-same-owner --strip-components=1 -xzf "$1" "$name"/{bin/node,LICENSE}
  echo "Node.js $VERSION from nodejs.org" >"$2/ORIGIN"
}

# copy_from_conda PREFIX TARGET
copy_from_conda() {
  local library records
  command -v micromamba >/dev/null ||
    fail "$url cannot be reached. Set NODEJS_ORG_MIRROR, install micromamba to use conda-forge's build, or pass --system-node."
  say "$url cannot be reached. Using conda-forge's newest build up to that release."
  # OpenSSL reads its configuration below the prefix, so only root may own that path on a firewall.
  micromamba create --yes --quiet --prefix "$1" --relocate-prefix /usr/lib/raftwall \
    --override-channels --channel conda-forge "nodejs>=${VERSION%%.*},<=$VERSION"
  install -D -m 755 "$1/bin/node" "$2/bin/node"
  for library in $(ldd "$1/bin/node" | awk '$2 == "=>" { print $1 }'); do
    [[ ! -e $1/lib/$library ]] || install -D -m 644 "$1/lib/$library" "$2/lib/$library"
  done
  node "$(dirname "$0")/conda-licenses.mjs" "$1" "$2" >"$2/LICENSE"
  records=("$1"/conda-meta/nodejs-*.json)
  echo "Node.js $(basename "${records[0]}" | cut -d- -f2) from conda-forge" >"$2/ORIGIN"
}

version_in() { cut -d' ' -f2 "$1/ORIGIN"; }

fetch() {
  install_packages curl=curl
  mkdir -p "$cache"
  work=$(mktemp -d "$cache/fetch.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  mkdir "$work/node"
  if curl --fail --silent --show-error --location --connect-timeout 15 --max-time 900 --output "$work/archive" "$url"; then
    unpack_release "$work/archive" "$work/node"
  else
    copy_from_conda "$work/conda" "$work/node"
  fi
  [[ $("$work/node/bin/node" --version) == "v$(version_in "$work/node")" ]] || fail "$(<"$work/node/ORIGIN") does not run on this machine."
  # Another build may have been faster.
  mv -T "$work/node" "$cache/$name" || [[ -d $cache/$name ]]
}

umask 022
[[ -d $cache/$name ]] || fetch >&2
if [[ $(version_in "$cache/$name") != "$VERSION" ]]; then
  say "Warning: $(<"$cache/$name/ORIGIN") is older than the pinned $VERSION, and may lack security fixes." >&2
  say "To replace it, remove $cache/$name and set NODEJS_ORG_MIRROR." >&2
fi
echo "$cache/$name"
