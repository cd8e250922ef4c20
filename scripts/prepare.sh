#!/usr/bin/env bash
# npm runs this after `npm ci` and `npm install`, before `npm pack`, and twice in its temporary clone when it installs from a git URL.
set -euo pipefail
exec >&2

# With `npm install --global git+URL`, npm passes --global on to its first run in the clone. That run installs no dependencies, and
# replaces the target directory with a link to the clone, which npm later deletes. Both need a repair.
if [[ ${npm_config_global:-} == true || ${npm_config_location:-} == global ]] && [[ $PWD == */_cacache/tmp/git-clone* ]]; then
  target=$(npm root --global)/raftwall
  export npm_config_global=false npm_config_location=project
  if [[ ! -e node_modules/.package-lock.json ]]; then
    npm ci --include=dev --ignore-scripts
  elif [[ -L $target && $target -ef . ]]; then
    rm "$target"
    mkdir "$target"
  fi
fi

# Without the compiler, as after `npm ci --omit=dev`, only packing is an error.
if [[ -e node_modules/typescript ]]; then
  npm run --silent build
elif [[ ${npm_command:-} == pack ]]; then
  echo 'The dependencies are not installed. Run npm ci, then npm pack.'
  exit 1
fi
