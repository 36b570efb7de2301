#!/bin/bash
# mount.sh FLAG… mounts the source on mnt. On a disk, the writer has its own mount.
set -eu
settings=(--allow-delete -c log.segment.bytes=1048576)
case $KIND in
store) klogfs mount --create --daemon --log-file log "${settings[@]}" "$@" data mnt ;;
cluster) klogfs mount --daemon --log-file log --allow-delete "$@" "$SOURCE" mnt ;;
disk)
	klogfs mount --create --daemon --log-file log "${settings[@]}" data in
	klogfs mount --daemon --log-file log --read-only "$@" data mnt
	;;
esac
