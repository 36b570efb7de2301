#!/usr/bin/env bash
# Compares producers that write to klogfs serve and to a broker. It prints a Markdown table.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. Each result is the median of all rounds, in which the servers take turns.
# Two rounds before these warm up the broker's JVM.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

rawproduce() { "$work/bin/rawproduce" "$1" "$addr" "$topic" "$2"; }
note() { echo "$2" >>"$results/$1"; }

# new_topic: creates $topic in place of the last one, and waits until the disk is idle.
new_topic() {
	[ ! -e "$work/topic.$server" ] || "$klogfs" topic delete "kafka://$addr" --topic "$(cat "$work/topic.$server")" >/dev/null
	topic=t$((++topics))
	echo "$topic" >"$work/topic.$server"
	local settings=()
	[ "$server" = klogfs ] || settings=(--config flush.messages=1) # klogfs syncs for acks=all, and a broker only with this
	"$klogfs" topic create "kafka://$addr" --topic "$topic" --partitions 1 "${settings[@]}" >/dev/null
	echo first | kcat -P -b "$addr" -t "$topic"
	sleep 0.3
	sync
}

# load NAME COMMAND...: runs a command that produces the input. If it prints a time, that counts instead of its own.
load() {
	local name=$1.$server before ms
	new_topic
	python3 -c 'b"x" * (1 << 30)' # in a virtual machine, the first use of a page can cost more than the write to it
	before=$(cpu "$pid")
	timed "$name.ms" "${@:2}" <"$input" >"$work/got"
	ms=$(cat "$results/$name.ms" "$work/got" | tail -n 1)
	note "$name.rate" "$(awk -v size="$size" -v ms="$ms" 'BEGIN { print size / ms / 1e3 }')"
	note "$name.cpu" "$(awk -v size="$size" -v ns=$(($(cpu "$pid") - before)) 'BEGIN { print ns / size }')"
	[ "$(kcat -Q -b "$addr" -t "$topic:0:-1" | awk '{ print $NF }')" = $((lines + 1)) ] || die "$name has stored another number of records"
}

with_kcat() { kcat -P -b "$addr" -t "$topic" -X enable.idempotence=true -X queue.buffering.max.messages=1000000 -l "$input"; }
with_franz() { client "$topic" produce "$1"; }
with_java() {
	java -Xmx512m -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$kafka/*" org.apache.kafka.tools.ProducerPerformance \
		--bootstrap-server "$addr" --topic "$topic" --num-records "$lines" --record-size $((size / lines)) --throughput -1 >"$work/java.log"
}

latency() {
	local median high
	new_topic
	rawproduce latency 3000 >"$work/got"
	read -r median high <"$work/got"
	note "median.$server" "$median"
	note "high.$server" "$high"
}

# rate NAME ACTION COUNT: notes what rawproduce prints.
rate() {
	new_topic
	rawproduce "$2" "$3" >>"$results/$1.$server"
}

# turns COMMAND...: runs a command for both servers.
turns() {
	work_now=("$@")
	both on_klogfs on_broker
}
on_klogfs() { server=klogfs addr=$served pid=$daemon "${work_now[@]}"; }
on_broker() { server=broker pid=$broker "${work_now[@]}"; }

cell() { printf ' %.0f MB/s, %.2f s/GB |' "$(median "$1.rate")" "$(median "$1.cpu")"; }
row() { echo "| $1 |$(cell "$2.klogfs")$(cell "$2.broker")"; }
plain() { echo "| $1 | $(median "$2.klogfs")$3 | $(median "$2.broker")$3 |"; }

prepare
go build -o "$work/bin/" ./internal/test/bench/rawproduce
size=$(stat -c %s "$input") served=127.0.0.1:$(free_port) topics=0 server='' pid=''
"$klogfs" serve --create --allow-delete --listen "$served" "$data" 2>"$work/klogfs.log" &
daemon=$!
until grep -q "serving on" "$work/klogfs.log"; do
	kill -0 "$daemon" 2>/dev/null || die "klogfs has exited: $(cat "$work/klogfs.log")"
	sleep 0.05
done
for ((round = -1; round <= rounds; round++)); do
	((round != 1)) || rm "$results"/*
	turns load large rawproduce batches 1000000
	turns load small rawproduce batches 16384
	turns load kcat with_kcat
	turns load franz with_franz none
	turns load zstd with_franz zstd
	turns load java with_java
	turns latency
	turns rate one one 1600
	turns rate single single 4800
	turns rate transactions transactions 500
done

echo "| work | klogfs | broker |"
echo "| --- | --- | --- |"
row "raw batches of 1 MB" large
row "raw batches of 16 KB" small
row kcat kcat
row franz-go franz
row "franz-go, zstd" zstd
row "\`kafka-producer-perf-test.sh\`" java
plain "single records of one producer" one /s
plain "single records of 16 producers" single /s
plain "transactions of one producer" transactions /s
plain "one record to a waiting fetch, median" median " µs"
plain "the same, 99th percentile" high " µs"
echo "| peak memory | $(peak "$daemon") | $(peak "$broker") |"
