# shellcheck shell=bash disable=SC2154 # build.sh sets the variables.
# The Node.js that a package carries: the one that runs the build.

runtime_path() { node -p process.execPath; }

# Prints the shared libraries that it needs, without their versions.
runtime_libraries() { ldd "$(runtime_path)" | sed -n 's/^\s*\(lib[^ ]*\)\.so[^ ]* =>.*/\1/p'; }

# Some distributions split Node.js into libraries, which the target would not have.
check_runtime() {
  local others
  others=$(runtime_libraries | grep -vxE 'lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+|atomic)' | paste -sd ' ') || true
  [[ -z $others ]] ||
    fail "$(runtime_path) cannot be packaged, because it needs $others. Use a build from nodejs.org, or pass --system-node."
}

# copy_runtime TREE
copy_runtime() {
  local prefix license
  install -D -m 755 "$(runtime_path)" "$1/lib/raftwall/bin/node"
  prefix=$(dirname "$(runtime_path)")/..
  for license in "$prefix"/{LICENSE,share/doc/node{js,}/LICENSE}; do
    if grep -qs '^Node.js is licensed' "$license"; then
      install -m 644 "$license" "$1/share/doc/raftwall/LICENSE.node"
      return
    fi
  done
  say "The license of $(runtime_path) was not found. The package links to it; add the text before you distribute the package."
  echo "https://github.com/nodejs/node/blob/$(node --version)/LICENSE" >"$1/share/doc/raftwall/LICENSE.node"
}
