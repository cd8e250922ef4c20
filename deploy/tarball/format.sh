# shellcheck shell=bash disable=SC2154 # deploy/packages/build.sh sets the variables.
# The tarball. Its programs run from any directory; its unit expects them in /usr/local.

# build_tar TREE DIRECTORY
build_tar() {
  local name=raftwall-$version-linux-$platform level=6
  local top=$2/$name
  place_tree "$1" "$top"
  link_programs "$top" bin
  add_systemd_files "$top"
  sed -i -E 's#/usr/s?bin/raftwall#/usr/local/bin/raftwall#; s#/usr/(share|lib/raftwall)/#/usr/local/\1/#' \
    "$top/lib/systemd/system/"*.service "$top/lib/raftwall/conntrackd"
  if $is_fast; then level=1; fi
  tar -C "$2" --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -cf - "$name" |
    gzip -n "-$level" >"$out/$name.tar.gz"
  echo "$out/$name.tar.gz"
}
