#!/usr/bin/env bash
# Sets the version of all packages, of their dependencies on each other, and of the lock file. It commits nothing.
set -euo pipefail
cd "$(dirname "$0")/.."

version=${1:?usage: npm run set-version VERSION}
npx lerna version "$version" --yes --exact --force-publish --no-git-tag-version --no-push
# For lerna, the root is not a package.
npm version "$version" --no-git-tag-version --allow-same-version
npx biome format --write lerna.json
