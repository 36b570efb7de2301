#!/usr/bin/env bash
# Measures how fast records with schemas are decoded, and prints a Markdown table.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. Each topic has a few records from Confluent's serializers, repeated. The
# topic "plain" has the lines of lines.py. Its records.jsonl is the peer: the ratio is the time for a topic's decoded.jsonl
# divided by the time for the peer, which is read in the same rounds.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
samples=$repo/examples/schemas

# repeat FILE prints the lines of a file again and again.
repeat() { awk -v n="$lines" '{ l[NR] = $0 } END { for (i = 0; i < n; i++) print l[i % NR + 1] }' "$1"; }

# mount_source SOURCE [FLAG...] replaces the mount, so that nothing is measured or cached.
mount_source() {
	[ -z "$daemon" ] || { "$klogfs" umount "$mnt" && wait "$daemon"; }
	: >"$work/klogfs.log"
	"$klogfs" mount "${@:2}" "$1" "$mnt" 2>"$work/klogfs.log" &
	daemon=$!
	wait_mounted "$mnt" "$daemon" "$work/klogfs.log"
}

# expect_lines NAME COMMAND...: times a command, which must print a decoded line for each record. The timed output is
# discarded, because writing it to a file would favor short texts. The first round runs the command again to check it.
expect_lines() {
	timed "$@" >/dev/null
	((round == 1)) || return 0
	"${@:2}" >"$work/got"
	[ "$(grep -vc '"error"' "$work/got")" = "$lines" ] || die "$1 has not decoded all records"
	size=$(stat -c %s "$work/got")
	rm "$work/got"
}

# read_file NAME TOPIC FILE times a read in a new mount, where no earlier command has left sizes, text or work in the background.
read_file() {
	mount_source "$work/kafka"
	expect_lines "$1" cat "$mnt/$2-0/$3"
}
read_peer() { read_file "$t.peer" plain records.jsonl; }
read_decoded() { read_file "$t.decoded" "$t" decoded.jsonl; }

prepare
mount_source "kafka://$addr"
mkdir "$mnt"/topics/{_schemas,payments,shipments,reviews,plain}
cat "$samples/_schemas.jsonl" >"$mnt/_schemas-0/write.jsonl"
dated | as_json | in_large_writes >"$mnt/plain-0/write.jsonl"
for t in payments shipments reviews; do repeat "$samples/$t.jsonl" >"$mnt/$t-0/write.jsonl"; done

echo '| values | text | `decoded.jsonl` | peer | ratio | `records.jsonl` | first `ls -l` | `klogfs cat` | `decoded.jsonl` of the cluster |'
echo '| --- | --- | --- | --- | --- | --- | --- | --- | --- |'
for row in Avro:payments Protobuf:shipments 'JSON Schema:reviews' 'plain JSON:plain'; do
	t=${row#*:}
	for ((round = 1; round <= rounds; round++)); do
		both read_peer read_decoded
		read_file "$t.records" "$t" records.jsonl
		mount_source "$work/kafka"
		timed "$t.ls" ls -l "$mnt/$t-0" >/dev/null
		mount_source "kafka://$addr" --read-only
		expect_lines "$t.cat" "$klogfs" cat --format decoded "$work/kafka" "$t"
		expect_lines "$t.cluster" cat "$mnt/$t-0/decoded.jsonl"
	done
	decoded=$(median "$t.decoded") peer=$(median "$t.peer")
	printf '| %s | %d MB | %s ms | %s ms |' "${row%:*}" $((size / 1000000)) "$decoded" "$peer"
	awk -v decoded="$decoded" -v peer="$peer" 'BEGIN { printf " %.1f |", decoded / peer }'
	for name in records ls cat cluster; do printf ' %s ms |' "$(median "$t.$name")"; done
	echo
done
