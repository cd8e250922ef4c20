#!/usr/bin/env bash
# node.sh MAJOR COMMAND...: runs a command with that major version of Node.js as `node`.
# Unless it is the installed version, micromamba fetches it from conda-forge into a cache.
set -euo pipefail
major=${1:?Usage: node.sh MAJOR COMMAND...}
shift
prefix=${XDG_CACHE_HOME:-$HOME/.cache}/raftwall-test/node-$major

fail() {
  echo "[node] $*" >&2
  exit 1
}

if [[ $(node --version) != "v$major."* ]]; then
  if [[ ! -x $prefix/path/node ]]; then
    command -v micromamba >/dev/null ||
      fail "Node.js $major is not installed. Install micromamba, or put Node.js $major first in PATH."
    rm -rf "$prefix"
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "nodejs=$major"
    # Only node goes into PATH: the environment has its own openssl, too.
    mkdir "$prefix/path"
    ln -s ../bin/node "$prefix/path/node"
  fi
  PATH=$prefix/path:$PATH
fi
[[ $(node --version) == "v$major."* ]] || fail "Expected Node.js $major, found $(node --version). Remove $prefix."
echo "Node.js $(node --version)"
exec "$@"
