#!/usr/bin/env bash
# Builds the container by its Containerfile, without a registry, and sets up a cluster of two containers: `npm run container`.
# The base is a fresh Debian. It needs root, buildah, mmdebstrap and Debian's archive.
set -euo pipefail
cd "$(dirname "$0")/../.."
directory=$(mktemp -d)
export STORAGE_DRIVER=vfs BUILDAH_ISOLATION=chroot
storage=(--root "$directory/store" --runroot "$directory/run")
namespace=raftwall-container-$$
# buildah's `--cap-drop all` drops the added ones too.
capabilities=(--cap-add=CAP_NET_ADMIN --cap-drop=CAP_{CHOWN,DAC_OVERRIDE,FOWNER,FSETID,KILL,NET_BIND_SERVICE}
  --cap-drop=CAP_{SETFCAP,SETGID,SETPCAP,SETUID,SYS_CHROOT})

clean_up() {
  local node
  for node in fw1 fw2; do
    ip netns pids "$namespace-$node" | xargs --no-run-if-empty kill -KILL || true
    ip netns delete "$namespace-$node" || true
  done
  wait
  buildah "${storage[@]}" rm --all || true
  rm -rf "$directory"
}
trap 'clean_up >/dev/null 2>&1' EXIT

make_base() {
  local base
  mmdebstrap --quiet --variant=apt bookworm "$directory/base.tar"
  base=$(buildah "${storage[@]}" from scratch)
  buildah "${storage[@]}" add --quiet "$base" "$directory/base.tar" /
  buildah "${storage[@]}" commit --quiet "$base" localhost/base
}

build() {
  bash deploy/packages/build.sh --no-build --fast --output "$directory" deb
  dpkg-deb --extract "$directory"/raftwall_*.deb "$directory/context"
  buildah "${storage[@]}" build --format docker --build-arg BASE=localhost/base \
    --file deploy/container/Containerfile --tag raftwall "$directory/context"
}

# inside NODE COMMAND...: the mounts and the capability are those of README.md.
inside() {
  local node=$1 mounts=() path
  shift
  for path in /etc/raftwall /etc/keepalived /var/lib/raftwall /run/raftwall; do
    mkdir -p "$directory/$node$path"
    mounts+=(--volume "$directory/$node$path:$path")
  done
  nsenter --net="/run/netns/$namespace-$node" \
    buildah "${storage[@]}" run "${capabilities[@]}" "${mounts[@]}" "$node" -- "$@"
}

make_network() {
  local index
  ip netns add "$namespace-fw1"
  ip netns add "$namespace-fw2"
  ip -n "$namespace-fw1" link add eth0 type veth peer eth0 netns "$namespace-fw2"
  for index in 1 2; do
    ip -n "$namespace-fw$index" -batch - <<<"link set lo up
      link set eth0 up
      address add 10.77.0.$index/24 dev eth0"
    ip netns exec "$namespace-fw$index" sysctl -q net.netfilter.nf_conntrack_{events,tcp_be_liberal}=1
    ip netns exec "$namespace-fw$index" nft 'table inet filter { chain forward { type filter hook forward priority 0; ct state new accept; }; }'
    buildah "${storage[@]}" from --quiet --name "fw$index" localhost/raftwall
  done
}

start() {
  inside "$1" timeout 120 raftwalld >"$directory/$1.log" 2>&1 &
  while kill -0 $! 2>/dev/null; do
    inside "$1" raftwall status --wait-ready 5 >/dev/null 2>&1 && return
    sleep 1
  done
  cat "$directory/$1.log" >&2
  return 1
}

make_base
build
make_network
inside fw1 raftwall init --name edge --id fw1 --address 10.77.0.1 --vip 10.77.0.100 --yes
start fw1
token=$(inside fw1 raftwall token create)
inside fw2 raftwall join --id fw2 --address 10.77.0.2 --yes <<<"$token"
start fw2
inside fw2 raftwall status
