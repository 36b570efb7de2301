#!/usr/bin/env bash
# Compares reading and writing a cluster with franz-go and kcat, over loopback and with a delay, and prints Markdown tables.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. DELAY=20ms is the round trip of the slower network. Each result is the
# median of all rounds. In each round, klogfs and its peers run one after the other, in an order that changes.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
delay=${DELAY:-20ms} codecs='none lz4 zstd'

# on_cluster NAME FLAG COMMAND...: times a command in a new mount, which has nothing in its cache. FLAG may be empty.
on_cluster() {
	: >"$work/klogfs.log"
	"$klogfs" mount --compression "$codec" ${2:+"$2"} "kafka://$addr" "$cluster" 2>"$work/klogfs.log" &
	daemon=$!
	wait_mounted "$cluster" "$daemon" "$work/klogfs.log"
	warmed "$1" "${@:3}"
	peak "$daemon" | cut -d' ' -f1 >>"$results/peak"
	"$klogfs" umount "$cluster"
	wait "$daemon"
	daemon=''
}

# into_topic COMMAND...: runs a command that writes the input to the new topic "new". The first round checks the result.
into_topic() {
	"$klogfs" topic create "kafka://$direct" --topic new >/dev/null
	"$@"
	if [ "$round" = 1 ]; then addr=$direct kcat_consume new | cmp - "$input" || die "$*: the records differ from the input"; fi
	"$klogfs" topic delete "kafka://$direct" --topic new >/dev/null
}

append() { "$@" "$input" >"$cluster/new-0/write"; }
small_writes() { dd bs=4096 status=none "if=$1"; }
client_produce() { client new produce "$codec" <"$input"; }
look() { head -n 1 "$cluster/none-0/values"; }
look_again() {
	timed "$row.first" look
	look
	timed "$row.again" look
}

read_klogfs() {
	on_cluster "$row.mount_read" '' cat "$cluster/$codec-0/values"
	warmed "$row.cat_read" "$klogfs" cat "kafka://$addr" "$codec"
}
read_peers() {
	warmed "$row.kcat_read" kcat_consume "$codec"
	warmed "$row.client_read" client "$codec" consume "$lines"
}
write_klogfs() {
	into_topic on_cluster "$row.mount_write" '' append cat
	into_topic on_cluster "$row.behind_write" --write-behind append cat
	into_topic on_cluster "$row.through_write" '' "$klogfs" produce -z "$codec" "$cluster" new "$input"
	into_topic warmed "$row.produce_write" "$klogfs" produce -z "$codec" "kafka://$addr" new "$input"
}
write_peers() {
	into_topic warmed "$row.kcat_write" kcat -P -b "$addr" -t new -p 0 -z "$codec" -l "$input"
	into_topic warmed "$row.client_write" client_produce
}

measure() {
	for codec in $codecs; do
		row=$1.$codec
		both read_klogfs read_peers >/dev/null
		both write_klogfs write_peers
	done
	row=$1 codec=none
	on_cluster look '' look_again >/dev/null
	into_topic on_cluster "$row.awk_behind" --write-behind append awk 1
	into_topic on_cluster "$row.dd_behind" --write-behind append small_writes
	if [ "$1" = 0ms ]; then into_topic on_cluster "$row.awk" '' append awk 1; fi # with a delay, it would take a quarter of an hour
}

check() {
	for codec in $codecs; do
		on_cluster check '' cmp "$input" "$cluster/$codec-0/values"
		"$klogfs" cat "kafka://$addr" "$codec" | cmp - "$input" || die "klogfs cat: the records differ from the input"
	done
}

# table WORK NAME...: prints the rows for reading or writing. A ratio says how many times as fast klogfs is as franz-go.
table() {
	local trip name
	for trip in 0ms "$delay"; do
		for codec in $codecs; do
			row=$trip.$codec
			printf '| %s | %s | %s ms | %s ms |' "${trip%ms} ms" "$codec" "$(median "$row.kcat_$1")" "$(median "$row.client_$1")"
			for name in "${@:2}"; do
				awk -v k="$(median "$row.${name}_$1")" -v p="$(median "$row.client_$1")" 'BEGIN { printf " %d ms, %.1f × |", k, p / k }'
			done
			echo
		done
	done
}

prepare
go build -o "$work/bin/" ./internal/test/bench/delay
"$work/bin/delay" "$far" "$near" "$delay" &
delay_pid=$! direct=$addr
for codec in $codecs; do
	broker_topics --create --topic "$codec" --partitions 1
	kcat -P -b "$addr" -t "$codec" -p 0 -z "$codec" -l "$input"
done
check
for ((round = 1; round <= rounds; round++)); do
	say "round $round"
	addr=$direct measure 0ms
	addr=$far measure "$delay"
done

echo "| round trip | codec | kcat | franz-go | \`cat values\` | \`klogfs cat\` |"
echo '| --- | --- | --- | --- | --- | --- |'
table read mount cat
echo
echo "| round trip | codec | kcat | franz-go | \`cat > write\` | with \`--write-behind\` | \`klogfs produce\` | through the mount |"
echo '| --- | --- | --- | --- | --- | --- | --- | --- |'
table write mount behind produce through
echo
echo "awk 1 > write: $(median 0ms.awk) ms"
for trip in 0ms "$delay"; do
	echo "$trip: with --write-behind, awk 1: $(median "$trip.awk_behind") ms, dd bs=4096: $(median "$trip.dd_behind") ms;" \
		"head -n 1 in a new mount: $(median "$trip.first") ms, again: $(median "$trip.again") ms"
done
echo "peak memory of a mount: $(sort -n "$results/peak" | tail -n 1) MiB"
