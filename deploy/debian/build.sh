#!/usr/bin/env bash
# Builds the Debian package: `bash deploy/debian/build.sh [DIRECTORY]` (default: dist-deb). It takes what the checkout has,
# `npm ci && npm run build` done, and downloads nothing. The same commit gives the same bytes.
# RAFTWALL_DEB_REVISION sets the Debian revision (default 1).
set -euo pipefail
cd "$(dirname "$0")/../.."
readonly SOURCE=$PWD/deploy/debian
readonly LIB=usr/lib/raftwall
out=$(realpath -m "${1:-dist-deb}")
architecture=$(dpkg --print-architecture)
version=$(node -p 'require("./lerna.json").version')-${RAFTWALL_DEB_REVISION:-1}
# Of the commit; without git, of the lock file.
SOURCE_DATE_EPOCH=$(git -c safe.directory="$PWD" log -1 --format=%ct 2>/dev/null || stat -c %Y package-lock.json)
export SOURCE_DATE_EPOCH
umask 022
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT

# As npm names platforms.
case $architecture in
  amd64) platform=x64 ;;
  arm64) platform=arm64 ;;
  *) echo "no prebuilt modules for $architecture" >&2 && exit 1 ;;
esac

# Node's own answer to which modules the two programs need: those of the lock file, without what only development needs.
modules() {
  npm ls --omit=dev --all --parseable -w @raftwall/daemon -w @raftwall/cli |
    sed -n "s|^$PWD/\(node_modules/.*\)|\1|p" | sort -u
}

copy_modules() {
  local module
  while read -r module; do
    if [[ -L $module ]]; then
      copy_workspace "$module"
    else
      mkdir -p "$root/$LIB/$module"
      # Modules inside of a module are in the list themselves.
      tar -C "$module" --exclude=./node_modules -cf - . | tar -C "$root/$LIB/$module" -xf -
    fi
  done < <(modules)
}

# What the package itself publishes, without sources and documents.
copy_workspace() {
  local target=$root/$LIB/$1 packed
  mkdir -p "$target"
  packed=$root/$(npm pack --silent --pack-destination "$root" "./$(realpath --relative-to=. "$1")")
  tar -C "$target" --strip-components=1 -xzf "$packed"
  rm -rf "$packed" "${target:?}"/{src,docs,examples,dist/testing,dist/.tsbuildinfo}
}

# Other machines' binaries, and what only a compiler or a reader wants.
prune() {
  local modules=$root/$LIB/node_modules name
  find "$modules/classic-level/prebuilds" -mindepth 1 -maxdepth 1 ! -name "linux-$platform" -exec rm -r {} +
  rm -rf "$modules"/koffi/{vendor,doc,cnoke.cjs} "$modules/classic-level/deps"
  for name in test tests __tests__ bench benchmark benchmarks integration '.*' '*musl*'; do
    find "$modules" -mindepth 2 -depth -name "$name" -exec rm -rf {} +
  done
  for name in '*.ts' '*.cts' '*.mts' '*.map' '*.c' '*.cc' '*.h' '*.gyp*' '*.yml' '*.sh' '*.html' '*.md'; do
    find "$modules" -type f -name "$name" ! -iname 'licen[sc]e*' -delete
  done
  find "$modules" -depth -type d -empty -delete
  # Only the two programs are started by themselves; the others lose the line that names an interpreter.
  find "$modules" -type f -name '*js' -exec sed -i '1{/^#!/d}' {} +
  find "$modules" -type f -exec chmod 644 {} +
  chmod 755 "$modules/@raftwall/cli/bin/raftwall" "$modules/@raftwall/daemon/bin/raftwalld"
}

programs() {
  mkdir -p "$root"/usr/{bin,sbin}
  ln -s ../lib/raftwall/node_modules/@raftwall/cli/bin/raftwall "$root/usr/bin/raftwall"
  ln -s ../lib/raftwall/node_modules/@raftwall/daemon/bin/raftwalld "$root/usr/sbin/raftwalld"
  # Not over Debian's conntrackd: who wants it there says so (README.Debian).
  install -D -m 755 deploy/conntrackd/conntrackd "$root/$LIB/conntrackd"
}

system_files() {
  install -D -m 644 deploy/systemd/raftwalld.service "$root/lib/systemd/system/raftwalld.service"
  install -D -m 644 "$SOURCE/tmpfiles.conf" "$root/usr/lib/tmpfiles.d/raftwall.conf"
  install -D -m 644 "$SOURCE/modules-load.conf" "$root/usr/lib/modules-load.d/raftwall.conf"
  install -D -m 644 "$SOURCE/sysctl.conf" "$root/etc/sysctl.d/60-raftwall.conf"
  install -d "$root/etc/raftwall"
}

completions() {
  local shares=$root/usr/share
  mkdir -p "$shares"/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
  packages/cli/bin/raftwall completion bash >"$shares/bash-completion/completions/raftwall"
  packages/cli/bin/raftwall completion zsh >"$shares/zsh/vendor-completions/_raftwall"
  packages/cli/bin/raftwall completion fish >"$shares/fish/vendor_completions.d/raftwall.fish"
}

man_pages() {
  local page section
  for page in docs/man/*.[1-8]; do
    [[ -e $page ]] || continue
    section=${page##*.}
    mkdir -p "$root/usr/share/man/man$section"
    gzip -9n <"$page" >"$root/usr/share/man/man$section/${page##*/}.gz"
  done
}

documents() {
  local doc=$root/usr/share/doc/raftwall
  mkdir -p "$doc/examples"
  gzip -9n <CHANGELOG.md >"$doc/changelog.gz"
  printf 'raftwall (%s) unstable; urgency=medium\n\n  * See changelog.gz.\n\n -- %s  %s\n' "$version" "$(maintainer)" \
    "$(date -uRd "@$SOURCE_DATE_EPOCH")" | gzip -9n >"$doc/changelog.Debian.gz"
  install -m 644 "$SOURCE/README.Debian" README.md "$doc"
  cp -r docs/operations docs/reference docs/{concepts,comparison,tutorial,migration-from-conntrackd}.md "$doc"
  cp -r deploy/keepalived deploy/firewall deploy/prometheus deploy/grafana "$doc/examples"
  bash "$SOURCE/copyright.sh" "$root/$LIB/node_modules" >"$doc/copyright"
  find "$doc" -type f -exec chmod 644 {} +
  install -D -m 644 "$SOURCE/lintian-overrides" "$root/usr/share/lintian/overrides/raftwall"
}

maintainer() { sed -n 's/^Maintainer: //p' "$SOURCE/control"; }

control_files() {
  local control=$root/DEBIAN
  mkdir "$control"
  install -m 755 "$SOURCE"/{postinst,prerm,postrm} "$control"
  echo /etc/sysctl.d/60-raftwall.conf >"$control/conffiles"
  (cd "$root" && find usr lib -type f -print0 | sort -z | xargs -0 md5sum) >"$control/md5sums"
  sed -e "s/@VERSION@/$version/" -e "s/@ARCHITECTURE@/$architecture/" \
    -e "s/@SIZE@/$(du -sk --exclude=DEBIAN "$root" | cut -f1)/" "$SOURCE/control" >"$control/control"
}

for program in packages/{daemon,cli}/dist/index.js; do
  [[ -e $program ]] || { echo "$program is missing: npm run build" >&2 && exit 1; }
done
copy_modules
prune
programs
system_files
completions
man_pages
documents
control_files
mkdir -p "$out"
find "$root" -exec touch -hd "@$SOURCE_DATE_EPOCH" {} +
dpkg-deb --root-owner-group -Zxz --build "$root" "$out/raftwall_${version}_$architecture.deb"
