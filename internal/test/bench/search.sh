#!/usr/bin/env bash
# Compares the speed of klogfs cat with that of a client piped to grep, of ripgrep and of jq, and prints Markdown tables.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. Each result is the median of all rounds. In each round, all commands
# of a row run one after the other, and must print the same lines. A ratio says how many times as fast klogfs is as
# the peer.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
command -v rg >/dev/null || die "rg is missing"
command -v jq >/dev/null || die "jq is missing"
export LC_ALL=C # the fastest locale for grep

pattern=SKU-0042

# fill CODEC PARTITIONS: creates a topic with the input in the store and in the broker.
fill() {
	local topic=$1.$2
	"$klogfs" topic create --mount "$mnt" --topic "$topic" --partitions "$2" --config "compression.type=$1" >/dev/null
	broker_topics --create --topic "$topic" --partitions "$2"
	local keyed=keyed
	[ "$2" != 1 ] || keyed=''
	dated "$keyed" | as_json | in_large_writes >"$mnt/topics/$topic/write.jsonl"
	fill_topic "$topic" "$1" "$keyed"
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
	local peer=$t.client
	if [ "$(fastest "$t.kcat" "$t.client")" = "$(median "$t.kcat")" ]; then peer=$t.kcat; fi
	for name in cluster disk store mount; do ratio "$t.$name" "$peer"; done
	echo
}

# ratio NAME PEER prints a cell with the time of NAME, and how many times as fast as PEER that is.
ratio() { awk -v k="$(median "$1")" -v p="$(median "$2")" 'BEGIN { printf " %d ms, %.1f × |", k, p / k }'; }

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
	for name in store disk wide; do ratio "$n.$name" "$n.rg"; done
	echo
}

# measure_list FLAGS prints a row of the third table.
measure_list() {
	local n=list$1 name
	grep "$1" -f "$work/words" "$input" | sort >"$work/want"
	for ((round = 1; round <= rounds; round++)); do
		search "$n.grep" grep "$1" -f "$work/words" "$input"
		search "$n.store" "$klogfs" cat "$1" --file "$work/words" "$data" none.1
		search "$n.disk" "$klogfs" cat "$1" --file "$work/words" "$work/kafka" none.1
		search "$n.wide" "$klogfs" cat "$1" --file "$work/words" "$work/kafka" none.64
	done
	printf '| `%s`, 2,000 words | %s | %s ms |' "$1" "$(wc -l <"$work/want")" "$(median "$n.grep")"
	for name in store disk wide; do ratio "$n.$name" "$n.grep"; done
	echo
}

# measure_where CONDITION prints a row of the table for --where. The condition is about a value.
measure_where() {
	local n=where$((patterns += 1)) name
	jq -c "select($1)" "$input" | sort >"$work/want.jq"
	"$klogfs" cat --where ".value | $1" "$data" none.1 | sort >"$work/want"
	jq -c . "$work/want" | sort | cmp -s - "$work/want.jq" || die "--where finds other lines than jq" # jq rewrites numbers
	for ((round = 1; round <= rounds; round++)); do
		timed "$n.jq" jq -c "select($1)" "$input" >"$work/got"
		search "$n.store" "$klogfs" cat --where ".value | $1" "$data" none.1
		search "$n.disk" "$klogfs" cat --where ".value | $1" "$work/kafka" none.1
		search "$n.wide" "$klogfs" cat --where ".value | $1" "$work/kafka" none.64
	done
	printf '| `%s` | %s | %s ms |' "${1//|/\\|}" "$(wc -l <"$work/want")" "$(median "$n.jq")"
	for name in store disk wide; do ratio "$n.$name" "$n.jq"; done
	echo
}

# fill_many PARTITIONS: creates a store of its own, with a ten-thousandth of the input for each partition.
fill_many() {
	local store=$work/many.$1
	head -n $((lines * $1 / 10000)) "$input" >"$store.lines"
	"$klogfs" mount --create "$store" "$floor" 2>"$store.log" &
	floor_pid=$!
	wait_mounted "$floor" "$floor_pid" "$store.log"
	"$klogfs" topic create --mount "$floor" --topic many --partitions "$1" >/dev/null
	input=$store.lines dated keyed | as_json | in_large_writes >"$floor/topics/many/write.jsonl"
	"$klogfs" umount "$floor"
	wait "$floor_pid"
	floor_pid=''
}

# measure_many PATTERN prints a row of the fourth table.
measure_many() {
	local n=many$((patterns += 1)) count
	for ((round = 1; round <= rounds; round++)); do
		for count in 1000 10000; do
			grep -e "$1" "$work/many.$count.lines" | sort >"$work/want"
			search "$n.$count" "$klogfs" cat --grep "$1" "$work/many.$count" many
		done
	done
	printf '| `%s` | %s ms | %s ms |\n' "$1" "$(median "$n.1000")" "$(median "$n.10000")"
}

prepare
start_klogfs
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
echo
echo "| list | lines | grep -f | store | broker's disk | broker's disk, 64 partitions |"
echo "| --- | --- | --- | --- | --- | --- |"
# The words have no common beginning that a search could look for. A few of them are customers.
python3 -c 'import random; random.seed(1)
for i in range(2000): print("%08x" % random.getrandbits(32) if i % 100 else "c%05d" % i)' >"$work/words"
measure_list -F
measure_list -iF
echo
echo "| pattern | 1,000 partitions | 10,000 partitions, ten times the lines |"
echo "| --- | --- | --- |"
fill_many 1000
fill_many 10000
measure_many SKU-004
measure_many order_id
echo
echo "| --where | lines | jq | store | broker's disk | broker's disk, 64 partitions |"
echo "| --- | --- | --- | --- | --- | --- |"
measure_where '.qty > 7 and .price < 10'
measure_where '.sku | startswith("SKU-004")'
