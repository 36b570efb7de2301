#!/usr/bin/env bash
# Compares how soon a new member of a group has its partitions from klogfs serve and from a warm broker, and shows how the CPU
# time of klogfs grows with the number of groups and producers. It prints Markdown tables.
#
# ROUNDS and KLOGFS are as for peers.sh. Each result is the median of all rounds, in which the servers take turns.
# FEW is the smaller number of groups and producers.
set -euo pipefail
LINES=1 # nothing reads the input
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

few=${FEW:-500}
protocols=(classic consumer)
members() { "$work/bin/members" "$@"; }
create_topic() { "$klogfs" topic create "kafka://$1" --topic jobs --partitions 4 >/dev/null; }

start_store() {
	rm -rf "$data"
	: >"$work/klogfs.log"
	"$klogfs" serve --create --listen "$served" "$data" 2>"$work/klogfs.log" &
	daemon=$!
	until grep -q 'serving on' "$work/klogfs.log"; do
		kill -0 "$daemon" 2>/dev/null || die "klogfs serve has exited: $(cat "$work/klogfs.log")"
		sleep 0.05
	done
	create_topic "$served"
}

stop_store() {
	kill "$daemon"
	wait "$daemon"
	daemon=''
}

# join SERVER ADDRESS
join() {
	local first second
	members "$2" join "$protocol" >"$work/got"
	read -r first second <"$work/got"
	echo "$first" >>"$results/first.$protocol.$1"
	echo "$second" >>"$results/second.$protocol.$1"
}
join_klogfs() { join klogfs "$served"; }
join_broker() { join broker "$addr"; }

# crowd KIND COUNT: notes the CPU time that a new store needs for some groups or producers.
crowd() {
	local before
	start_store
	members "$served" "$1" 1 # creates the internal topics
	before=$(cpu "$daemon")
	members "$served" "$1" "$2"
	echo $((($(cpu "$daemon") - before) / 1000000)) >>"$results/$1.$2"
	stop_store
}

join_row() { echo "| $1 member, \`group.protocol=$2\` | $(median "$1.$2.klogfs") ms | $(median "$1.$2.broker") ms |"; }

crowd_row() {
	local small large
	small=$(median "$2.$few")
	large=$(median "$2.$((10 * few))")
	echo "| $1 | $small ms | $large ms | $(awk -v a="$small" -v b="$large" 'BEGIN { printf "%.1f", b / a }') |"
}

prepare
go build -o "$work/bin/" ./internal/test/bench/members
served=127.0.0.1:$(free_port)
create_topic "$addr"
start_store
for protocol in "${protocols[@]}"; do
	members "$addr" "$protocol" 2000 # until the JVM has compiled its paths
	members "$served" "$protocol" 100
done
for ((round = 1; round <= rounds; round++)); do
	for protocol in "${protocols[@]}"; do both join_klogfs join_broker; done
done
stop_store
kill -9 "$broker" # it would now let thousands of sessions expire
wait "$broker" 2>/dev/null || true
broker=''

for ((round = 1; round <= rounds; round++)); do
	for kind in "${protocols[@]}" producers; do
		crowd "$kind" "$few"
		crowd "$kind" $((10 * few))
	done
done

echo "| until it has partitions | klogfs | broker |"
echo "| --- | --- | --- |"
for protocol in "${protocols[@]}"; do
	join_row first "$protocol"
	join_row second "$protocol"
done
echo
echo "| CPU time of klogfs | $few | $((10 * few)) | factor |"
echo "| --- | --- | --- | --- |"
crowd_row "classic groups that join and commit" classic
crowd_row "groups of KIP-848 that join and commit" consumer
crowd_row "idempotent producers with a batch each" producers
