#!/bin/sh
# Prints the directory for the files of the short tests. In memory, they take a fifth less time. But in a container,
# /dev/shm is often small, or can't hold programs.
set -eu
needed_kib=4000000
free_kib=$(df --output=avail /dev/shm 2> /dev/null | tail -n 1)
if [ -w /dev/shm ] && [ "${free_kib:-0}" -ge $needed_kib ] && ! grep -q ' /dev/shm .*noexec' /proc/self/mounts; then
	echo /dev/shm
else
	echo /tmp
fi
