#!/usr/bin/env bash
# Times klogfs restore --catch-up with the same new records after a small and a large backup, and prints a Markdown table.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. The topic has PARTITIONS, and each round adds 10,000 lines to it.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
partitions=${PARTITIONS:-12}

# grow LINES: adds some lines to the topic, and mirrors them.
grow() {
	head -n "$1" "$input" >"$work/more"
	input=$work/more lines=$1 fill_topic "$topic" none keyed
	"$klogfs" mirror --once --topic "$topic" "kafka://$addr" "$work/$topic" 2>>"$work/klogfs.log"
}

# restore FLAG...: restores the topic under another name, and adds the bytes that it has read to the results.
restore() {
	# shellcheck disable=SC2016 # the inner shell counts what its child has read
	bash -c '"$@" && sed -n "s/^rchar: //p" /proc/$$/io' - \
		"$klogfs" restore --state-dir "$work/state" --rename "$topic=$topic-moved" "$@" "$work/$topic" "kafka://$addr" \
		>>"$results/$topic.read" 2>"$work/klogfs.log" || die "$(cat "$work/klogfs.log")"
}

# measure TOPIC LINES prints a row.
measure() {
	topic=$1
	"$klogfs" topic create "kafka://$addr" --topic "$topic" --partitions "$partitions" --timeout 10m >/dev/null
	grow "$2"
	timed "$topic.first" restore --hold-back
	rm "$results/$topic.read"
	for ((round = 1; round <= rounds; round++)); do
		grow 10000
		timed "$topic.later" restore --catch-up
	done
	awk -v n="$2" -v first="$(median "$topic.first")" -v later="$(median "$topic.later")" -v bytes="$(median "$topic.read")" \
		'BEGIN { printf "| %d | %d ms | %d ms | %.1f MB |\n", n, first, later, bytes / 1e6 }'
}

prepare
echo '| lines in the backup | restore | catch-up | read by the catch-up |'
echo '| --- | --- | --- | --- |'
measure small $((lines / 100))
measure large "$lines"
