#!/usr/bin/env bash
# Runs shellcheck on every shell script of the repository: by its name, or by its first line.
set -euo pipefail
cd "$(dirname "$0")/.."
{
  git ls-files --cached --others --exclude-standard '*.sh'
  git grep --untracked -nE '^#!.*\b(ba)?sh\b' | awk -F: '$2 == 1 { print $1 }'
} | sort -u | xargs shellcheck --external-sources --source-path=SCRIPTDIR --source-path=.
