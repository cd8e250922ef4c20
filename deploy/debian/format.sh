# shellcheck shell=bash disable=SC2154 # deploy/packages/build.sh sets the variables.
# The Debian package.

# build_deb TREE ROOT
build_deb() {
  local root=$2 architecture=${platform/x64/amd64} compression=(-Zxz)
  local file=$out/raftwall_$version-${revision}_$architecture.deb
  place_tree "$1" "$root/usr" /usr
  link_programs "$root/usr" sbin
  add_units "$root"
  install -d "$root/etc/raftwall"
  mv "$root"/usr/share/zsh/{site-functions,vendor-completions}
  deb_documents "$root/usr"
  deb_control_files "$root" "$architecture"
  set_dates "$root"
  if $is_fast; then compression=(-Zgzip -z1); fi
  dpkg-deb --root-owner-group "${compression[@]}" --build "$root" "$file" >/dev/null
  echo "$file"
}

deb_documents() {
  local doc=$1/share/doc/raftwall
  printf 'raftwall (%s) unstable; urgency=medium\n\n  * See changelog.gz.\n\n -- %s  %s\n' "$version-$revision" \
    "$(sed -n 's/^Maintainer: //p' deploy/debian/control)" "$(date -uRd "@$SOURCE_DATE_EPOCH")" |
    gzip -9n >"$doc/changelog.Debian.gz"
  install -m 644 deploy/debian/README.Debian "$doc"
  rm "$doc/LICENSE"
  bash deploy/debian/copyright.sh "$1/lib/raftwall" >"$doc/copyright"
  install -D -m 644 deploy/debian/lintian-overrides "$1/share/lintian/overrides/raftwall"
}

deb_control_files() {
  local control=$1/DEBIAN depends='nodejs (>= 20.19), '
  if $has_runtime; then depends=$(ldd "$runtime/bin/node" | sed -n 's/^\s*libatomic\..*/libatomic1, /p'); fi
  mkdir "$control"
  install -m 755 deploy/debian/{preinst,postinst,prerm,postrm} "$control"
  (cd "$1" && find usr lib -type f -print0 | sort -z | xargs -0 md5sum) >"$control/md5sums"
  sed -e "s/@VERSION@/$version-$revision/" -e "s/@ARCHITECTURE@/$2/" -e "s/@RUNTIME@/$depends/" \
    -e "s/@SIZE@/$(du -sk --exclude=DEBIAN "$1" | cut -f1)/" deploy/debian/control >"$control/control"
}
