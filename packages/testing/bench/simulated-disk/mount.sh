#!/usr/bin/env bash
# Mounts a file system on a simulated device at DIRECTORY/mount, and prints the device server's
# process ID. Unmounts it when standard input closes, so that a killed benchmark leaves no mount.
# usage: mount.sh DIRECTORY ext4|xfs LATENCY_US FLUSH_US IOPS MB_PER_S
set -eu
# Ctrl-C must not kill the device under a mounted file system.
trap '' INT TERM HUP
sources=$(dirname "$(realpath "$0")")
cd "$1"
# shellcheck disable=SC2046
cc -O2 -o device "$sources/device.c" $(pkg-config --cflags --libs fuse3)
cc -O2 -o pin "$sources/pin.c"
mkdir mount fuse memory
# The server exits once its mount is unused. rmdir also detaches copies in other mount namespaces.
trap 'for path in mount fuse memory; do umount -l $path || true; rmdir $path; done; wait' EXIT
# The blocks are kept in memory, so that stalls of the host's disk do not affect the model.
mount -t tmpfs -o size=4G tmpfs memory
image=memory/image
truncate -s 4G $image
if [ "$2" = xfs ]; then mkfs.xfs -q $image; else mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 $image; fi
./device fuse $image "${@:3}" >/dev/null &
server=$!
until [ -e fuse/disk ]; do kill -0 "$server"; sleep 0.02; done
loop=$(losetup --find --show --direct-io=on fuse/disk)
# Detaching takes effect after the unmount.
mount -o noatime "$loop" mount || { losetup -d "$loop"; exit 1; }
losetup -d "$loop"
echo "$server"
cat >/dev/null
