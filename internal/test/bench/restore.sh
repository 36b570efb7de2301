#!/usr/bin/env bash
# Measures klogfs restore on XFS, with a cold page cache. It needs root, mkfs.xfs, and 6 GB in $TMPDIR.
#
# A backup is a store whose partitions are reflinks of the first one, so that 100 GB fit on a small disk.
set -euo pipefail
cd "$(dirname "$0")/../../.."
make -s build
klogfs=$PWD/bin/klogfs
lines=$PWD/internal/test/bench/lines.py
work=$(mktemp -d)
trap 'cd /; umount -q "$work/mnt" "$work/xfs" || true; rm -r "$work"' EXIT
cd "$work"
truncate -s 40G image
mkfs.xfs -q image
mkdir xfs
mount -o loop image xfs
python3 "$lines" > lines

# backup PARTITIONS MEGABYTES creates xfs/backup. Each partition has one segment with batches of 16 KB.
backup() {
	rm -rf xfs/backup
	mkdir xfs/backup
	"$klogfs" topic create --log-dirs xfs/backup --topic t --partitions "$1" &> /dev/null
	"$klogfs" mount --daemon --log-file log xfs/backup mnt 2> /dev/null
	(while cat lines; do :; done || true) | head -c "$(($2 * 920000))" | dd of=mnt/t-0/write bs=15k iflag=fullblock status=none
	"$klogfs" umount mnt
	for ((i = 1; i < $1; i++)); do cp --reflink=always xfs/backup/t-0/* "xfs/backup/t-$i"; done
	awk 'NR == 3 { end = $3 } NR > 2 { $3 = end } 1' xfs/backup/recovery-point-offset-checkpoint > points
	mv points xfs/backup/recovery-point-offset-checkpoint
}

# measure NAME ARGUMENTS... runs klogfs restore three times.
measure() {
	for _ in 1 2 3; do
		sync
		echo 3 > /proc/sys/vm/drop_caches
		printf '%s: ' "$1"
		"$klogfs" restore "${@:2}" 2>&1 | sed -n 's/^klogfs: \(restored\|damage\)/\1/p'
		rm -rf xfs/target* target
	done
}

backup 5000 20
measure "5,000 partitions" --quick xfs/backup xfs/target
measure "onto three brokers" --quick xfs/backup xfs/target{1,2,3}
backup 100 1000
measure "100 partitions" --quick xfs/backup xfs/target
rm xfs/backup/t-*/*.snapshot xfs/backup/.kafka_cleanshutdown
measure "100 partitions of a store that was killed" --quick xfs/backup xfs/target
backup 4 1000
measure "verified" xfs/backup xfs/target
measure "to another file system" xfs/backup target
