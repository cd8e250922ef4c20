# shellcheck shell=bash
# Sourced by the scripts that install Debian packages.

# install_packages COMMAND=PACKAGE...: installs the package of each command that is missing.
install_packages() {
  local pair missing=()
  for pair in "$@"; do
    [[ -x $(command -v "${pair%%=*}") ]] || missing+=("${pair#*=}")
  done
  ((${#missing[@]} > 0)) || return 0
  if ! command -v apt-get >/dev/null; then
    echo "[setup] apt-get was not found. Install these packages and run again: ${missing[*]}" >&2
    return 1
  fi
  if [[ ! -w /var/lib/dpkg ]]; then
    echo "[setup] Some programs are missing. Install them and run again: sudo apt-get install ${missing[*]}" >&2
    return 1
  fi
  echo "[setup] Debian packages: installing ${missing[*]}"
  apt-get update -qq
  # In a subshell: its exit takes the policy away, also after an error.
  (
    keep_services_stopped
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
      "${missing[@]}" >/dev/null
  )
}

# The lab runs its own keepalived and sshd; those of the packages are not to start.
keep_services_stopped() {
  local policy=/usr/sbin/policy-rc.d
  [[ -e $policy ]] && return
  printf '#!/bin/sh\nexit 101\n' >"$policy"
  chmod +x "$policy"
  trap 'rm -f /usr/sbin/policy-rc.d' EXIT
}
