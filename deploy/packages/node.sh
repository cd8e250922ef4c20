#!/usr/bin/env bash
# Prints the directory of the Node.js that the packages carry, and fetches it the first time.
# The directory has bin/node, LICENSE and ORIGIN. conda-forge's build also has libraries, in lib.
set -euo pipefail
# shellcheck source=scripts/checkout.sh
source "$(dirname "$0")/../../scripts/checkout.sh"
# shellcheck source=scripts/apt.sh
source "$(dirname "$0")/../../scripts/apt.sh"

# Choose a version that conda-forge has too. The checksums are from the release's announcement on nodejs.org.
readonly VERSION=24.16.0
declare -rA SHA256=(
  [x64]=2faf6a387e9b62b888e21c54f01249fb27537ffecf1842f29f4c919d0a59a0ff
  [arm64]=589f5b6dd4fcfee4dfda73013903c966abaa8abd93dbc9d436544e472b4f0e74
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
  local library
  command -v micromamba >/dev/null ||
    fail "$url cannot be reached. Set NODEJS_ORG_MIRROR, install micromamba to use conda-forge's build, or pass --system-node."
  say "$url cannot be reached. Using conda-forge's build."
  # OpenSSL reads its configuration below the prefix, so only root may own that path on a firewall.
  micromamba create --yes --quiet --prefix "$1" --relocate-prefix /usr/lib/raftwall \
    --override-channels --channel conda-forge "nodejs==$VERSION"
  install -D -m 755 "$1/bin/node" "$2/bin/node"
  for library in $(ldd "$1/bin/node" | awk '$2 == "=>" { print $1 }'); do
    [[ ! -e $1/lib/$library ]] || install -D -m 644 "$1/lib/$library" "$2/lib/$library"
  done
  node "$(dirname "$0")/conda-licenses.mjs" "$1" "$2" >"$2/LICENSE"
  echo "Node.js $VERSION from conda-forge" >"$2/ORIGIN"
}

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
  [[ $("$work/node/bin/node" --version) == "v$VERSION" ]] || fail "$(<"$work/node/ORIGIN") does not run on this machine."
  # Another build may have been faster.
  mv -T "$work/node" "$cache/$name" || [[ -d $cache/$name ]]
}

umask 022
[[ -d $cache/$name ]] || fetch >&2
echo "$cache/$name"
