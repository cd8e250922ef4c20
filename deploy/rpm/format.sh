# shellcheck shell=bash disable=SC2154 # deploy/packages/build.sh sets the variables.
# The RPM package.

# build_rpm TREE DIRECTORY
build_rpm() {
  local top=$2 payload=w6T.xzdio options=()
  place_tree "$1" "$top/usr" /usr
  link_programs "$top/usr" sbin
  add_systemd_files "$top/usr"
  install -D -m 644 deploy/rpm/raftwall.cil "$top/usr/share/selinux/packages/raftwall.cil"
  set_dates "$top"
  if $is_fast; then payload=w1.gzdio; fi
  $has_runtime || options=(--with system_node)
  if [[ -d $top/usr/lib/raftwall/node-libraries ]]; then
    # The system need not have the libraries that the package carries.
    options=(--define "__requires_exclude ^($(find "$top/usr/lib/raftwall/node-libraries" -type f -printf '%f\n' | sed 's/[.+]/[&]/g' | paste -sd '|'))")
  fi
  rpmbuild -bb --quiet "${options[@]}" --define "_topdir $top" --define "_rpmdir $top/RPMS" --define "_binary_payload $payload" \
    --define "package_version ${version/-/\~}" --define "package_release $revision" \
    --define "package_date $(LC_ALL=C date -ud "@$SOURCE_DATE_EPOCH" '+%a %b %d %Y')" deploy/rpm/raftwall.spec
  local built=("$top"/RPMS/*/*.rpm)
  mv "${built[0]}" "$out"
  echo "$out/${built[0]##*/}"
}
