#!/usr/bin/env bash
# Compares klogfs check --against with a mirror --once that has nothing to copy and a plain check, and prints a Markdown table.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh, and DELAY as for cluster.sh. The input is spread over PARTITIONS.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
delay=${DELAY:-20ms} partitions=${PARTITIONS:-5000}

run() { "$klogfs" "$@" "$work/backup" 2>"$work/klogfs.log" || die "$(cat "$work/klogfs.log")"; }
run_parts() {
	timed "$trip.mirror" run mirror --once "kafka://$addr"
	timed "$trip.check" run check
}
run_against() { timed "$trip.against" run check --against "kafka://$addr"; }

prepare
go build -o "$work/bin/" ./internal/test/bench/delay
"$work/bin/delay" "$far" "$near" "$delay" &
delay_pid=$!
"$klogfs" topic create "kafka://$addr" --topic t --partitions "$partitions" --timeout 10m >/dev/null
"$klogfs" cat --timeout 10m "kafka://$addr" t >/dev/null || [ $? = 1 ] # it waits for all partitions, and finds no records
fill_topic t zstd keyed
run mirror --once "kafka://$addr"

# shellcheck disable=SC2016 # the backticks are Markdown
echo '| round trip | `mirror --once` | `check` | `check --against` |'
echo '| --- | --- | --- | --- |'
for trip in 0ms "$delay"; do
	[ "$trip" = 0ms ] || addr=$far
	for ((round = 1; round <= rounds; round++)); do both run_parts run_against; done
	echo "| ${trip%ms} ms | $(median "$trip.mirror") ms | $(median "$trip.check") ms | $(median "$trip.against") ms |"
done
