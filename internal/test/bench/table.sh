#!/usr/bin/env bash
# Times a compacted topic as a table: its rows, its current state and single keys, through a cluster's mount and through klogfs cat.
# It prints a Markdown table. The peer is kcat.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh, and TRIPS, PARTITIONS and ROWS as for wide.sh. KEYS has the numbers of keys. The lines
# get the keys in turn, and each has its own time. An untimed round checks all results.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
export LC_ALL=C
partitions=${PARTITIONS:-64} trips=${TRIPS:-0ms 20ms} counts=${KEYS:-100 1000000}
rows=${ROWS:-rows rows_file latest latest_file key first later written list}
# name is that of the current result.
key=k42 name=''

declare -A titles=(
	[rows]="\`cat --format rows\`"
	[rows_file]="\`rows.jsonl\`"
	[latest]="\`cat --latest\`"
	[latest_file]="\`latest\`"
	[key]="\`cat --latest --key\`"
	[first]="\`keys/KEY\`, first"
	[later]="\`keys/KEY\`, later"
	[written]="\`keys/KEY\`, after a write"
	[list]="\`ls keys\`"
)
declare -A peers=([rows]=rows [rows_file]=rows [latest]=latest [latest_file]=latest [list]=latest [key]=key [first]=key [later]=key [written]=key)

fill() {
	"$klogfs" topic create "kafka://$direct" --topic "$topic" --partitions "$partitions" --config cleanup.policy=compact >/dev/null
	"$klogfs" cat --timeout 10m "kafka://$direct" "$topic" >/dev/null || [ $? = 1 ] # it waits for the leaders, and finds no records
	dated | awk -F '\t' -v OFS='\t' -v keys="$count" '{ $2 = "k" NR % keys } 1' | as_json |
		"$klogfs" produce --quiet --json "kafka://$direct" "$topic"
	tail -n "$count" "$input" | sort >"$work/$topic.state"
	"$klogfs" cat --latest -F -x --key "$key" --printf '%p\n' "kafka://$direct" "$topic" >"$work/$topic.partition"
	awk -v keys="$count" -v key="$key" '"k" NR % keys == key { last = $0 } END { print last }' "$input" >"$work/$topic.value"
}

# checked CHECK COMMAND...: in the untimed round, the output of the command must pass a check.
checked() {
	if ((round == 0)); then "${@:2}" | "$1" || die "$name: the result is wrong"; else timed "$name" "${@:2}" >/dev/null; fi
}
has_all() { [ "$(wc -l)" -ge "$lines" ]; }
has_keys() { [ "$(grep -c ^k)" = "$count" ]; }
is_state() { sort | cmp - "$work/$topic.state"; }
is_value() { [ "$(cat)" = "$(cat "$work/$topic.value")" ]; }

in_mount() {
	: >"$work/klogfs.log"
	"$klogfs" mount "kafka://$addr" "$cluster" 2>"$work/klogfs.log" &
	daemon=$!
	wait_mounted "$cluster" "$daemon" "$work/klogfs.log"
	"$@"
	awk '/^VmHWM/ { print $2 }' "/proc/$daemon/status" >>"$results/$name.peak"
	"$klogfs" umount "$cluster"
	wait "$daemon"
	daemon=''
}

with_peak() { command time -a -o "$results/$name.peak" -f %M "$klogfs" cat "$@" "kafka://$addr" "$topic"; }
read_key() { cat "$cluster/topics/$topic/keys/$key"; }

# later_lookup COMMAND... times a lookup after the first one, a command and a pause, in which the mount's metadata gets old.
later_lookup() {
	read_key >/dev/null
	"$@"
	sleep 1.2
	checked is_value read_key
}
write_key() { sed "s/^/$key\t/" "$work/$topic.value" | "$klogfs" produce --quiet -K $'\t' "kafka://$direct" "$topic"; }

klogfs_rows() { checked has_all with_peak --format rows; }
klogfs_rows_file() { in_mount checked has_all cat "$cluster/topics/$topic/rows.jsonl"; }
klogfs_latest() { checked is_state with_peak --latest; }
klogfs_latest_file() { in_mount checked is_state cat "$cluster/topics/$topic/latest"; }
klogfs_key() { checked is_value with_peak --latest -F -x --key "$key"; }
klogfs_first() { in_mount checked is_value read_key; }
klogfs_later() { in_mount later_lookup true; }
klogfs_written() { in_mount later_lookup write_key; }
klogfs_list() { in_mount checked has_keys ls -f "$cluster/topics/$topic/keys"; }

kcat_state() { kcat_consume "$topic" -K '\t' | awk -F '\t' '{ state[$1] = $2 } END { for (key in state) print state[key] }'; }
kcat_key() { kcat_consume "$topic" -p "$(cat "$work/$topic.partition")" -K '\t' | grep "^$key"$'\t' | tail -n 1 | cut -f 2; }
peer_rows() { checked has_all kcat_consume "$topic" -J; }
peer_latest() { checked is_state kcat_state; }
peer_key() { checked is_value kcat_key; }

run_klogfs() { for row in $rows; do name=$topic.$trip.$row "klogfs_$row"; done; }
run_peers() {
	for peer in $(for row in $rows; do echo "${peers[$row]}"; done | sort -u); do name=$topic.$trip.$peer.peer "peer_$peer"; done
}
measure() { both run_klogfs run_peers; }

print_rows() {
	for row in $rows; do
		name=$topic.$trip.$row
		awk -v ms="$(median "$name")" -v peer="$(median "$topic.$trip.${peers[$row]}.peer")" -v kib="$(median "$name.peak")" \
			-v start="| $count | ${trip%ms} ms | ${titles[$row]}" \
			'BEGIN { printf "%s | %d ms | %d ms, %.1f ×, %d MiB |\n", start, peer, ms, peer / (ms < 1 ? 1 : ms), kib / 1024 }'
	done
}

# each_case FUNCTION TRIP... calls a function for all numbers of keys and round trips.
each_case() {
	for count in $counts; do
		topic=keys-$count
		for trip in "${@:2}"; do
			addr=$far
			[ "$trip" != 0ms ] || addr=$direct
			"$1"
		done
	done
}

prepare
direct=$addr
go build -o "$work/bin/" ./internal/test/bench/delay
"$work/bin/delay" "$far" "$near" "${trips##* }" &
delay_pid=$!
each_case fill 0ms
round=0
each_case measure 0ms
rm "$results"/*
read -ra all_trips <<<"$trips"
for ((round = 1; round <= rounds; round++)); do
	say "round $round"
	each_case measure "${all_trips[@]}"
done

echo "$lines records in $partitions partitions"
echo
echo "| keys | round trip | work | kcat | klogfs |"
echo "| --- | --- | --- | --- | --- |"
each_case print_rows "${all_trips[@]}"
