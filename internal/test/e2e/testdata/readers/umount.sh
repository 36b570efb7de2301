#!/bin/bash
# Ends what mount.sh has begun. The system's umount doesn't wait for a mount that is busy.
set -eu
umount mnt
[ "$IN" = mnt ] || klogfs umount "$IN"
if grep 'bug in klogfs' log; then exit 1; fi
