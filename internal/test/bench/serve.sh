#!/usr/bin/env bash
# Compares klogfs serve with a broker that reads the same files, and with a bare sendfile. It prints Markdown tables.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. Each result is the median of all rounds, in which the servers take turns.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

times=20 # how often a round of raw fetches reads the log
rawfetch() { "$work/bin/rawfetch" "$@"; }
launch_serve() {
	"$klogfs" serve --listen "$served" "$work/kafka" 2>"$work/klogfs.log" &
	daemon=$!
}
stop() { kill "$1"; wait "$1" || [ $? = 143 ]; }

# measure NAME PID TIMES COMMAND...: times a command that reads the log TIMES times from a server, and the server's CPU.
measure() {
	local name=$1 pid=$2 gb before
	gb=$(awk -v n="$3" -v size="$size" 'BEGIN { print n * size / 1e9 }') before=$(cpu "$pid")
	timed "$name.ms" "${@:4}" >"$work/got"
	awk -v gb="$gb" -v ms="$(tail -n 1 "$results/$name.ms")" 'BEGIN { print gb / ms * 1e3 }' >>"$results/$name.rate"
	awk -v gb="$gb" -v ns=$(($(cpu "$pid") - before)) 'BEGIN { print ns / 1e9 / gb }' >>"$results/$name.cpu"
}

raw() {
	measure "$@"
	[ "$(cat "$work/got")" = $(($3 * size)) ] || die "$1 has read $(cat "$work/got") bytes"
}

# consume NAME PID ADDRESS COMMAND...
consume() {
	addr=$3 measure "$1" "$2" 1 "${@:4}"
	cmp -s "$work/got" "$input" || die "$1 has read other lines"
}

cell() { if [ -e "$results/$1.rate" ]; then printf ' %.2f GB/s, %.2f s/GB |' "$(median "$1.rate")" "$(median "$1.cpu")"; else printf ' |'; fi; }
row() { echo "| $1 |$(cell "$2.klogfs")$(cell "$2.broker")$(cell "$2.bare")"; }

prepare
go build -o "$work/bin/" ./internal/test/bench/rawfetch
broker_topics --create --topic lines --partitions 1
fill_topic lines none
sync
segment=$work/kafka/lines-0/00000000000000000000.log
size=$(stat -c %s "$segment") served=127.0.0.1:$(free_port) bare=127.0.0.1:$(free_port)
"$work/bin/rawfetch" send "$bare" "$segment" &
floor_pid=$!

# A new process has verified nothing.
for ((round = 1; round <= rounds; round++)); do
	launch_serve
	timed start.klogfs rawfetch first "$served" lines
	raw unverified.klogfs "$daemon" 1 rawfetch fetch "$served" lines 1
	stop "$daemon"
done

launch_serve
rawfetch first "$served" lines
rawfetch fetch "$served" lines 1 >/dev/null
rawfetch fetch "$addr" lines $((10 * times)) >/dev/null # until the JVM has compiled its path
for ((round = 1; round <= rounds; round++)); do
	raw raw.klogfs "$daemon" $times rawfetch fetch "$served" lines $times
	raw raw.broker "$broker" $times rawfetch fetch "$addr" lines $times
	raw raw.bare "$floor_pid" $times rawfetch receive "$bare" $times
done
for ((round = 1; round <= rounds; round++)); do
	consume kcat.klogfs "$daemon" "$served" kcat_consume lines
	consume kcat.broker "$broker" "$addr" kcat_consume lines
	consume client.klogfs "$daemon" "$served" client lines consume "$lines"
	consume client.broker "$broker" "$addr" client lines consume "$lines"
done
memory="$(peak "$daemon") | $(peak "$broker")"

for ((round = 1; round <= rounds; round++)); do
	stop "$broker"
	launch_broker
	timed start.broker rawfetch first "$addr" lines
done

echo "| work | klogfs | broker | bare \`sendfile\` |"
echo "| --- | --- | --- | --- |"
row "raw fetches" raw
row "the same, while klogfs verifies" unverified
row kcat kcat
row franz-go client
echo "| from the start to the first fetch | $(median start.klogfs) ms | $(median start.broker) ms | |"
echo "| peak memory | $memory | |"
