# shellcheck shell=bash disable=SC2154 # build.sh sets the variables.
# The files that all packages have, laid out as below /usr.

readonly CLI=node_modules/@raftwall/cli/bin/raftwall
readonly DAEMON=node_modules/@raftwall/daemon/bin/raftwalld

# make_tree DIRECTORY
make_tree() {
  local lib=$1/lib/raftwall
  [[ -e packages/dashboard/dist/site/index.html ]] || fail 'The checkout is not built. Run npm run build.'
  copy_modules "$lib"
  prune "$lib/node_modules"
  # Not over the system's conntrackd: README.Debian shows how to put it there.
  install -m 755 deploy/conntrackd/conntrackd "$lib/conntrackd"
  install -m 755 deploy/systemd/guard "$lib/guard"
  install -D -m 644 deploy/debian/tmpfiles.conf "$1/lib/tmpfiles.d/raftwall.conf"
  install -D -m 644 deploy/debian/modules-load.conf "$1/lib/modules-load.d/raftwall.conf"
  completions "$1/share"
  documents "$1/share"
  if $has_runtime; then copy_runtime "$1"; fi
}

# Those of the lock file that the two programs need.
modules() {
  npm ls --omit=dev --all --parseable -w @raftwall/daemon -w @raftwall/cli |
    sed -n "s|^$PWD/\(node_modules/.*\)|\1|p" | sort -u
}

copy_modules() {
  local list module part
  list=$(modules)
  mkdir -p "$1"
  for module in $list; do
    if [[ -L $module ]]; then
      for part in "$module"/{package.json,dist,bin}; do [[ ! -e $part ]] || echo "$part"; done
    elif [[ $module != node_modules/*/node_modules/* ]]; then
      echo "$module"
    fi
  done | tar --exclude='*.ts' --exclude='*.map' --exclude='*/dist/testing' -cf - -T - | tar -C "$1" --no-same-owner -xf -
}

# Other machines' binaries, and what only a compiler or a reader wants.
prune() {
  local modules=$1 name
  find "$modules/classic-level/prebuilds" -mindepth 1 -maxdepth 1 ! -name "linux-$platform" -exec rm -r {} +
  rm -rf "$modules"/koffi/{doc,cnoke.cjs}
  # These libraries are compiled into the binaries, so their licenses stay.
  find "$modules"/{koffi/vendor,classic-level/deps} ! -type d ! -name 'LICENSE*' ! -name COPYING -delete
  for name in test tests __tests__ bench benchmark benchmarks integration examples fixture fixtures '.*' '*musl*'; do
    find "$modules" -mindepth 2 -depth -name "$name" -exec rm -rf {} +
  done
  for name in '*.cts' '*.mts' '*.c' '*.cc' '*.cpp' '*.h' '*.gyp*' '*.yml' '*.sh' '*.html' '*.md'; do
    find "$modules" -type f -name "$name" ! -iname 'licen[sc]e*' ! -path "$modules/@raftwall/*" -delete
  done
  # Node.js resolves a module by its empty index.js, and rpmlint rejects empty files.
  find "$modules" -type f -empty -exec sh -c 'echo >"$0"' {} \;
  find "$modules" -depth -type d -empty -delete
  mv "$modules/../$CLI"{,.js}
  mv "$modules/../$DAEMON"{,.js}
  # Only the launchers are executable. The other files lose the line that names an interpreter.
  grep -rlZ '^#!' "$modules" --include='*js' | xargs -0r sed -i '1{/^#!/d}'
  chmod -R a=,u+rwX,go+rX "$modules"
}

completions() {
  mkdir -p "$1"/{bash-completion/completions,zsh/site-functions,fish/vendor_completions.d}
  packages/cli/bin/raftwall completion bash >"$1/bash-completion/completions/raftwall"
  packages/cli/bin/raftwall completion zsh >"$1/zsh/site-functions/_raftwall"
  packages/cli/bin/raftwall completion fish >"$1/fish/vendor_completions.d/raftwall.fish"
}

documents() {
  local doc=$1/doc/raftwall page
  mkdir -p "$doc/examples" "$1/man/man8"
  for page in docs/man/*.8; do gzip -9n <"$page" >"$1/man/man8/${page##*/}.gz"; done
  gzip -9n <CHANGELOG.md >"$doc/changelog.gz"
  cp LICENSE "$doc"
  node deploy/packages/manual.mjs "$doc"
  chmod -R a=,u+rwX,go+rX "$doc"
}

# place_tree TREE TARGET [PREFIX]: copies the tree, and adds the launchers for PREFIX. Without PREFIX they work anywhere.
place_tree() {
  mkdir -p "$2"
  cp -al "$1/." "$2"
  launcher "$CLI" "${3:-}" >"$2/lib/raftwall/$CLI"
  launcher "$DAEMON" "${3:-}" >"$2/lib/raftwall/$DAEMON"
  chmod 755 "$2/lib/raftwall/"{"$CLI","$DAEMON"}
}

# shellcheck disable=SC2016 # The launcher expands them.
launcher() {
  local lib=$2/lib/raftwall node=node options
  # The options of the first line, such as the heap's size.
  options=$(sed -n '1s/^#!.* node//p' "$1")
  echo '#!/bin/sh'
  if [[ -z $2 ]]; then
    echo 'self=$(readlink -f "$0")'
    lib='${self%/node_modules/*}'
  fi
  if $has_runtime; then node=\"$lib/bin/node\"; fi
  printf 'exec %s%s "%s" "$@"\n' "$node" "$options" "$lib/$1.js"
}

# link_programs PREFIX DIRECTORY_OF_THE_DAEMON
link_programs() {
  mkdir -p "$1"/{bin,"$2"}
  ln -s "../lib/raftwall/$CLI" "$1/bin/raftwall"
  ln -s "../lib/raftwall/$DAEMON" "$1/$2/raftwalld"
}

# raftwall-rules.service starts at every boot, also if raftwalld is disabled.
add_units() {
  install -D -m 644 -t "$1/lib/systemd/system" deploy/systemd/*.service
  mkdir "$1/lib/systemd/system/sysinit.target.wants"
  ln -s ../raftwall-rules.service "$1/lib/systemd/system/sysinit.target.wants"
}

# Without Debian's scripts, systemd creates the user and /etc/raftwall.
add_systemd_files() {
  add_units "$1"
  install -D -m 644 deploy/systemd/sysusers.conf "$1/lib/sysusers.d/raftwall.conf"
  sed -i '$a # This directory holds keys: root writes, the daemon reads.\nd /etc/raftwall 0750 root raftwall -' \
    "$1/lib/tmpfiles.d/raftwall.conf"
}

set_dates() { find "$1" -exec touch -hd "@$SOURCE_DATE_EPOCH" {} +; }
