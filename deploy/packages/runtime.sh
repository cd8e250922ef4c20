# shellcheck shell=bash disable=SC2154 # build.sh sets the variables.
# Puts the Node.js of node.sh into a package.

# copy_runtime TREE
copy_runtime() {
  local lib=$1/lib/raftwall
  local bundle=$lib/node_modules/@raftwall/daemon/dist/bundle
  cp -r "$runtime/bin" "$lib"
  if [[ -d $runtime/lib ]]; then
    # Node.js searches lib, but packaging tools take the files of a directory with that name for public libraries.
    cp -r "$runtime/lib" "$lib/node-libraries"
    ln -s node-libraries "$lib/lib"
  fi
  cat "$runtime"/{ORIGIN,LICENSE} >"$1/share/doc/raftwall/LICENSE.node"
  # Node.js ignores a code cache from another version.
  "$runtime/bin/node" --random-seed=1 packages/cli/scripts/code-cache.js "$lib/node_modules/@raftwall/cli/dist/raftwall-core.cache"
  rm "$bundle"/*.cache
  "$runtime/bin/node" packages/daemon/scripts/code-cache.js "$bundle"
}
