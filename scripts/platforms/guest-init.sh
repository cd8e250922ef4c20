#!/bin/busybox sh
# shellcheck shell=dash
# Process 1 of the guest of debian-kernel.sh: mounts the host's files below a writable layer in memory, and runs $JOB.
set -e
/bin/busybox --install -s /bin
while read -r module; do insmod "/modules/$module"; done </modules/order
mkdir /host /memory /guest
mount -t 9p -o ro,trans=virtio,version=9p2000.L,cache=loose,msize=512000 root /host
mount -t tmpfs tmpfs /memory
mkdir /memory/upper /memory/work
mount -t overlay -o lowerdir=/host,upperdir=/memory/upper,workdir=/memory/work overlay /guest
mount -t proc proc /guest/proc
mount -t sysfs sysfs /guest/sys
mount -t devtmpfs devtmpfs /guest/dev
mount -t tmpfs tmpfs /guest/run
mkdir -m 1777 /guest/dev/shm
ln -s /proc/self/fd /guest/dev/fd
ln -s fd/0 /guest/dev/stdin
# Without a syslog daemon, keepalived would write its log to the console.
mount --bind /guest/dev/null /guest/dev/console
# Through a pipe, so that programs do not take the console for a terminal. `b` reboots, which ends qemu.
exec switch_root /guest /bin/bash -c "bash '$JOB' </dev/null 2>&1 | cat; sync; echo b >/proc/sysrq-trigger"
