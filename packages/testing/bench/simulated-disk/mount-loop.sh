#!/usr/bin/env bash
# Mounts ext4 on a loop device at DIRECTORY/mount, and prints a line. Unmounts it when standard
# input closes, so that a killed benchmark leaves no mount.
# usage: mount-loop.sh DIRECTORY EXT4_FEATURES
set -eu
trap '' INT TERM HUP
cd "$1"
truncate -s 4G image
# Lazy initialization would add its own writes after the mount.
mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 -O "$2" image
mkdir mount
mount -o loop image mount
trap 'umount -l mount; rmdir mount' EXIT
echo mounted
cat >/dev/null
