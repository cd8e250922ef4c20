# shellcheck shell=bash
# Sourced by the scripts that must work in a fresh clone. Nothing here needs root.

say() { printf '[setup] %s\n' "$*"; }
fail() {
  printf '[setup] %s\n' "$*" >&2
  exit 1
}

check_node() {
  command -v node >/dev/null || fail 'node is missing: Node.js 20.19 or newer is needed'
  node -e 'const [a, b] = process.versions.node.split(".").map(Number);
    process.exit(a > 20 || (a === 20 && b >= 19) ? 0 : 1)' ||
    fail "Node.js $(node --version) is too old: 20.19 or newer is needed"
}

# Installs the npm packages unless they are up to date, and builds.
build_checkout() {
  if [[ ! -e node_modules/.package-lock.json || package-lock.json -nt node_modules/.package-lock.json ]]; then
    say 'npm packages: npm ci'
    npm ci --no-audit --no-fund --loglevel=error
    touch node_modules/.package-lock.json
  fi
  say 'building'
  npm run --silent build
}
