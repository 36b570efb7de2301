#!/usr/bin/env bash
# Compares klogfs restore into a running broker with a franz-go client that produces the same records, and prints a Markdown table.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh, and DELAY as for cluster.sh. Both get a topic that is ready. The restore also
# checks the backup, and reads the records back.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
delay=${DELAY:-20ms} action=produce

# backup NAME PARTITIONS COMMAND...: mirrors a topic that the command fills to a directory with that name.
backup() {
	create "$2"
	addr=$direct "${@:3}"
	"$klogfs" mirror --once --topic t "kafka://$direct" "$work/$1" 2>>"$work/klogfs.log"
	delete
}

# create PARTITIONS: creates the topic t, and waits until all partitions answer.
create() {
	"$klogfs" topic create "kafka://$direct" --topic t --partitions "$1" --timeout 10m >/dev/null
	until kcat -Q -b "$direct" -t "t:$(($1 - 1)):-1" >/dev/null 2>&1 && [ "$(find "$work/kafka" -maxdepth 1 -name 't-*' | wc -l)" = "$1" ]; do sleep 0.2; done
	"$klogfs" cat --timeout 10m "kafka://$direct" t >/dev/null || [ $? = 1 ] # it finds no records
}

delete() {
	"$klogfs" topic delete "kafka://$direct" --topic t --timeout 10m >/dev/null
	while [ -n "$(find "$work/kafka" -maxdepth 1 -name 't-*' -print -quit)" ]; do sleep 0.2; done
}

# into_topic NAME COMMAND...: times a command that writes the input to the topic. The first round checks the result.
into_topic() {
	create "$partitions"
	warmed "$@" <"$input"
	if [ "$round" = 1 ]; then "$klogfs" cat "kafka://$direct" t | LC_ALL=C sort | cmp - "$work/sorted" || die "$*: the records differ from the input"; fi
	delete
}

restore() {
	command time -a -o "$results/peak" -f %M "$klogfs" restore --state-dir "$work/state" "$backup" "kafka://$addr" 2>"$work/klogfs.log" ||
		die "$(cat "$work/klogfs.log")"
}
run_klogfs() { into_topic "$row.klogfs" restore; }
run_peer() { into_topic "$row.client" client t "$action" "$codec"; }

# measure ROUND_TRIP NAME CODEC PARTITIONS prints a row.
measure() {
	row=$1.$2 backup=$work/$2 codec=$3 partitions=$4 addr=$direct
	[ "$1" = 0ms ] || addr=$far
	for ((round = 1; round <= rounds; round++)); do both run_klogfs run_peer; done
	awk -v row="| ${1%ms} ms | $2 |" -v k="$(median "$row.klogfs")" -v p="$(median "$row.client")" 'BEGIN { printf "%s %d ms | %d ms, %.1f × |\n", row, p, k, p / k }'
}

prepare
go build -o "$work/bin/" ./internal/test/bench/delay
"$work/bin/delay" "$far" "$near" "$delay" &
delay_pid=$! direct=$addr
LC_ALL=C sort "$input" >"$work/sorted"
for codec in none lz4 zstd; do backup $codec 1 fill_topic t $codec; done
backup tiny 1 kcat -P -b "$direct" -t t -X batch.num.messages=10 -l "$input"

measure 0ms none none 1 >/dev/null # the broker compiles its code meanwhile
rm "$results"/*
echo '| round trip | backup | franz-go | klogfs |'
echo '| --- | --- | --- | --- |'
for trip in 0ms "$delay"; do
	for codec in none lz4 zstd; do measure "$trip" $codec $codec 1; done
done
measure 0ms tiny none 1
backup wide 5000 fill_topic t zstd keyed
rounds=$(((rounds + 1) / 2)) action=spread # these take long
measure 0ms wide zstd 5000
echo "peak memory: $(($(sort -n "$results/peak" | tail -n 1) / 1024)) MiB"
