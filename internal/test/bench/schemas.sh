#!/usr/bin/env bash
# Measures how fast records with schemas are decoded, and prints a Markdown table.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. Each topic has a few records from Confluent's serializers, repeated. The
# topic "plain" has the lines of lines.py.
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

# expect_lines NAME COMMAND...: times a command, which must print a decoded line for each record.
expect_lines() {
	timed "$@" >"$work/got"
	[ "$(grep -vc '"error"' "$work/got")" = "$lines" ] || die "$1 has not decoded all records"
}

prepare
mount_source "kafka://$addr"
mkdir "$mnt"/topics/{_schemas,payments,shipments,reviews,plain}
cat "$samples/_schemas.jsonl" >"$mnt/_schemas-0/write.jsonl"
cat "$input" >"$mnt/plain-0/write"
for t in payments shipments reviews; do repeat "$samples/$t.jsonl" >"$mnt/$t-0/write.jsonl"; done

echo '| values | text | first `ls -l` | `decoded.jsonl` | `records.jsonl` | `klogfs cat` | `decoded.jsonl` of the cluster |'
echo '| --- | --- | --- | --- | --- | --- | --- |'
for row in Avro:payments Protobuf:shipments 'JSON Schema:reviews' 'plain JSON:plain'; do
	t=${row#*:}
	for ((round = 1; round <= rounds; round++)); do
		mount_source "$work/kafka"
		timed "$t.ls" ls -l "$mnt/$t-0" >/dev/null
		expect_lines "$t.records" cat "$mnt/$t-0/records.jsonl"
		expect_lines "$t.decoded" cat "$mnt/$t-0/decoded.jsonl"
		expect_lines "$t.cat" "$klogfs" cat --format decoded "$work/kafka" "$t"
		mount_source "kafka://$addr" --read-only
		expect_lines "$t.cluster" cat "$mnt/$t-0/decoded.jsonl"
	done
	printf '| %s | %d MB |' "${row%:*}" $(($(stat -c %s "$work/got") / 1000000))
	for name in ls decoded records cat cluster; do printf ' %s ms |' "$(median "$t.$name")"; done
	echo
done
