#!/bin/bash
# Ends what mount.sh has begun. The system's umount must work, too. But the child may still be making an event for a view that
# was just closed, and that umount doesn't wait for it.
set -eu
until umount mnt; do
	[ $SECONDS -lt 30 ]
	sleep 0.05
done
[ "$IN" = mnt ] || klogfs umount "$IN"
if grep 'bug in klogfs' log; then exit 1; fi
