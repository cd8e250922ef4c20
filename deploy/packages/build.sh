#!/usr/bin/env bash
# Builds the packages, also in a fresh clone. The same commit, directory and Node.js give the same bytes.
set -euo pipefail
cd "$(dirname "$0")/../.."
source scripts/apt.sh
source scripts/checkout.sh
source deploy/packages/tree.sh
source deploy/packages/runtime.sh
source deploy/debian/format.sh
source deploy/rpm/format.sh
source deploy/tarball/format.sh

readonly USAGE='Usage: npm run dist -- [OPTION...] [deb] [rpm] [tar]
Builds the named packages; by default all three.
  --output DIR    where to write them (default: dist)
  --system-node   use the Node.js of the target system, and carry none
  --no-build      pack the checkout as it was last built
  --fast          compress less'

refuse() {
  printf '%s\n%s\n' "$1" "$USAGE" >&2
  exit 2
}

out=dist
formats=()
has_runtime=true
builds=true
is_fast=false
while (($# > 0)); do
  case $1 in
    deb | rpm | tar) formats+=("$1") ;;
    --output) out=${2:-} && { [[ -n $out ]] || refuse '--output needs a directory.'; } && shift ;;
    --system-node) has_runtime=false ;;
    --no-build) builds=false ;;
    --fast) is_fast=true ;;
    --help | -h) echo "$USAGE" && exit ;;
    *) refuse "Unknown argument: $1" ;;
  esac
  shift
done
((${#formats[@]} > 0)) || formats=(deb rpm tar)

check_node
if $has_runtime; then
  runtime=$(bash deploy/packages/node.sh)
  say "The packages carry $(<"$runtime/ORIGIN"), which is kept in $runtime." >&2
fi
[[ " ${formats[*]} " != *' deb '* ]] || install_packages dpkg-deb=dpkg
[[ " ${formats[*]} " != *' rpm '* ]] || install_packages rpmbuild=rpm
if $builds; then build_checkout; fi

out=$(realpath -m "$out")
version=$(node -p 'require("./lerna.json").version')
revision=${RAFTWALL_DEB_REVISION:-1}
platform=$(node -p process.arch)
[[ $platform =~ ^(x64|arm64)$ ]] || fail "There are no prebuilt modules for $platform. Build on x86-64 or arm64."
# Of the commit; without git, of the lock file.
SOURCE_DATE_EPOCH=$(git -c safe.directory="$PWD" log -1 --format=%ct 2>/dev/null || stat -c %Y package-lock.json)
export SOURCE_DATE_EPOCH
umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir -p "$out"
make_tree "$work/tree"
for format in $(printf '%s\n' "${formats[@]}" | sort -u); do "build_$format" "$work/tree" "$work/$format"; done
