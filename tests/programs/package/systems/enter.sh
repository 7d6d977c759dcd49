#!/usr/bin/env bash
# Runs a command in a root file system with its own mount and PID namespaces, which disappear when the command exits.
#
#   enter.sh [--alone] FOLDER COMMAND...    --alone: with a loopback of its own and no other network
set -euo pipefail

if [ "$1" = --alone ]; then
    shift
    exec unshare --net "$0" --loopback "$@"
fi
if [ "$1" = --loopback ]; then
    shift
    ip link set lo up
fi
if [ "$1" != --within ]; then
    exec unshare --mount --pid --ipc --fork --kill-child "$0" --within "$@"
fi

folder=$2
shift 2
mount --bind "$folder" "$folder"
cd "$folder"
mount -t proc proc proc
mount --rbind /sys sys
mount --rbind /dev dev
mount -t tmpfs tmpfs run
# A root of its own and not just chroot: a Docker engine within could not make roots for its containers.
pivot_root . mnt
umount -l mnt
exec env -i HOME=/root LANG=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@"
