#!/usr/bin/env bash
# Compares the speed of klogfs cat with that of a client piped to grep and of ripgrep, and prints Markdown tables.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. Each result is the median of all rounds. In each round, all commands
# of a row run one after the other, and must print the same lines.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
command -v rg >/dev/null || die "rg is missing"
export LC_ALL=C # the fastest locale for grep

pattern=SKU-0042

# fill CODEC PARTITIONS: creates a topic with the input in the store and in the broker.
fill() {
	local topic=$1.$2
	"$klogfs" topic create --mount "$mnt" --topic "$topic" --partitions "$2" --config "compression.type=$1" >/dev/null
	broker_topics --create --topic "$topic" --partitions "$2"
	if [ "$2" = 1 ]; then
		cat "$input" >"$mnt/$topic-0/write"
		kcat -P -b "$addr" -t "$topic" -z "$1" -l "$input"
	else
		cat "$work/keyed" >"$mnt/topics/$topic/write.tsv"
		kcat -P -b "$addr" -t "$topic" -z "$1" -K '\t' -l "$work/keyed"
	fi
}

# search NAME COMMAND...: times a command, and compares its lines with the file want.
search() {
	sync
	timed "$@" >"$work/got"
	sort "$work/got" | cmp -s - "$work/want" || die "$1 finds other lines than grep"
}

kcat_grep() { kcat_consume "$1" | grep "$pattern"; }
client_grep() { client "$1" consume "$lines" | grep "$pattern"; }

# measure_sources TOPIC prints a row of the first table.
measure_sources() {
	local t=$1 name
	grep "$pattern" "$input" | sort >"$work/want"
	for ((round = 1; round <= rounds; round++)); do
		search "$t.kcat" kcat_grep "$t"
		search "$t.client" client_grep "$t"
		search "$t.cluster" "$klogfs" cat --grep "$pattern" "kafka://$addr" "$t"
		search "$t.disk" "$klogfs" cat --grep "$pattern" "$work/kafka" "$t"
		search "$t.store" "$klogfs" cat --grep "$pattern" "$data" "$t"
		search "$t.mount" "$klogfs" cat --grep "$pattern" "$mnt" "$t"
	done
	printf '| %s | %s | %s ms | %s ms |' "${t%.*}" "${t#*.}" "$(median "$t.kcat")" "$(median "$t.client")"
	for name in cluster disk store mount; do
		awk -v k="$(median "$t.$name")" -v p="$(fastest "$t.kcat" "$t.client")" 'BEGIN { printf " %d ms, %.1f × |", k, p / k }'
	done
	echo
}

# measure_pattern ARGS... prints a row of the second table. The arguments are the same for all programs.
measure_pattern() {
	local n=pattern$((patterns += 1)) name
	grep -E "$@" "$input" | sort >"$work/want"
	for ((round = 1; round <= rounds; round++)); do
		search "$n.rg" rg "$@" "$input"
		search "$n.store" "$klogfs" cat "$@" "$data" none.1
		search "$n.disk" "$klogfs" cat "$@" "$work/kafka" none.1
		search "$n.wide" "$klogfs" cat "$@" "$work/kafka" none.64
	done
	printf '| `%s` | %s | %s ms |' "$(echo "$*" | sed 's/-e //; s/|/\\|/g')" "$(wc -l <"$work/want")" "$(median "$n.rg")"
	for name in store disk wide; do
		awk -v k="$(median "$n.$name")" -v p="$(median "$n.rg")" 'BEGIN { printf " %d ms, %.2g × |", k, p / k }'
	done
	echo
}

prepare
start_klogfs
awk -F '"' '{ print $6 "\t" $0 }' "$input" >"$work/keyed" # the customer is the key
all=(none.1 none.64 zstd.1 zstd.64 lz4.64 snappy.64 gzip.64)
for topic in "${all[@]}"; do fill "${topic%.*}" "${topic#*.}"; done

echo "| codec | partitions | kcat | franz-go | cluster | broker's disk | store | mount of the store |"
echo "| --- | --- | --- | --- | --- | --- | --- | --- |"
for topic in "${all[@]}"; do measure_sources "$topic"; done
echo
echo "| pattern | lines | ripgrep | store | broker's disk | broker's disk, 64 partitions |"
echo "| --- | --- | --- | --- | --- | --- |"
patterns=0
measure_pattern -e c04242
measure_pattern -e '"customer":"c04242"'
measure_pattern -e SKU-0042
measure_pattern -i -e sku-0042
measure_pattern -e 'c04242|c17001|SKU-0042'
measure_pattern -e 'c0424[0-9].*"qty":8'
measure_pattern -e '"price":49[0-9]\.9'
measure_pattern -e '"qty":8'
measure_pattern -e '[0-9]{7},.{10}:.[a-z]0{3}'
