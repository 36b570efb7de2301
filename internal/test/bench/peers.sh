#!/usr/bin/env bash
# Compares the speed of klogfs with that of alternatives, and prints a Markdown table.
#
#   internal/test/bench/peers.sh            run it as root, to measure passthrough of sealed segments
#
# These variables change the defaults: ROUNDS=5 LINES=2000000 LOOKUPS=20000 REPEAT=20 LARGE=10 TOPICS=10000. LARGE
# is the size in GB of a partition that is only looked at. On XFS and Btrfs it takes little space.
# KLOGFS is the binary to measure; by default the script builds it. It needs FUSE, python3,
# kcat and java, and the first time mvn to download Kafka.
#
# Each result is the median of all rounds. In each round, klogfs and its peer run one after
# the other. The order changes with every round.
set -euo pipefail

# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
lookups=${LOOKUPS:-20000} repeat=${REPEAT:-20} large=${LARGE:-10} topics=${TOPICS:-10000}
views='values records.tsv records.jsonl decoded.jsonl'
seed=0 codecs='none lz4 zstd' # values of kcat -z

[ "$(id -u)" = 0 ] || say "not running as root: sealed segments are read without passthrough"

# --- helpers ----------------------------------------------------------------

# On a virtual machine, writing to new pages of the page cache is several times slower than
# writing to reused ones (0.5 s instead of 0.07 s for 200 MB), because the host must allocate
# memory. So before each write test, write as much data and delete it. Then sync, so that
# a test doesn't have to write data of the previous one.
warm() {
	for i in 1 2 3; do cat "$input" >"$work/warm.$i"; done
	rm -f "$work"/warm.*
	sync
}

# --- tests ------------------------------------------------------------------

append() { cat "$input" >"$mnt/$1-0/write"; }
read_values() { cat "$mnt/$1-0/values" >/dev/null; }
produce() { kcat -P -b "$addr" -t "$1" -p 0 "${@:2}" -l "$input"; }
consume() { kcat -C -b "$addr" -t "$1" -p 0 -o beginning -e -q "${@:2}" >/dev/null; }
read_jsonl() { cat "$mnt/$1-0/records.jsonl" >/dev/null; }
cat_often() { for ((i = 0; i < repeat; i++)); do cat "$1" >/dev/null; done; }

# look NAME ARGS...: measures look-ups and stores the median and the 99th percentile. It first
# warms up with some look-ups that don't count. Each run uses new random numbers.
look() {
	local name=$1 p50 p99
	"$work/bin/lookup" -n $((lookups / 10 + 1)) -seed $((seed += 1)) "${@:2}" >/dev/null
	read -r p50 p99 < <("$work/bin/lookup" -n "$lookups" -seed $((seed += 1)) "${@:2}")
	echo "$p50" >>"$results/$name"
	echo "$p99" >>"$results/$name.p99"
}

stream_klogfs() {
	for codec in $codecs; do
		warm
		timed "k_write.$codec" append "$codec"
		timed "k_values.$codec" read_values "$codec"
	done
	timed k_jsonl read_jsonl none
}

stream_broker() {
	for codec in $codecs; do
		warm
		timed "b_write.$codec" produce "$codec$round" -z "$codec"
		timed "b_values.$codec" consume "$codec$round"
	done
	timed b_jsonl consume "none$round" -J
}

# Each round creates new topics, so their files are not cached yet. cat fills a topic within a
# second, so many records have the same timestamp.
look_offset() { look k_offset -max "$lines" "$mnt/none-0/offset/%d"; }
look_floor() { look floor -max "$lines" "$floor/d/o/%d"; }
look_time() {
	local first last
	first=$(stamp 0) last=$(stamp $((lines - 1)))
	look k_time -base "$first" -max $((last - first + 1)) "$mnt/none-0/time/%d"
}
stamp() { python3 -c 'import json, sys; print(json.load(open(sys.argv[1]))["timestamp"])' "$mnt/none-0/offset/$1.json"; }

segment_mount() { timed k_raw cat_often "$mnt/raw/none-0/$segment"; }
segment_native() { timed n_raw cat_often "$data/none-0/$segment"; }

check() {
	for codec in $codecs; do
		cmp "$input" "$mnt/$codec-0/values" || die "klogfs: values differ from the input, with compression.type=$codec"
	done
	kcat -C -b "$addr" -t "none$round" -p 0 -o beginning -e -q | cmp - "$input" || die "the broker's records differ from the input"
	cmp "$mnt/raw/none-0/$segment" "$data/none-0/$segment" || die "the segment in raw/ differs from the file"
}

run_round() {
	for codec in $codecs; do
		klogfs_topic "$codec" --config "compression.type=$codec"
		broker_topics --create --topic "$codec$round" --partitions 1 --config segment.bytes=67108864
	done
	both stream_klogfs stream_broker
	segment=$(basename "$(find "$data/none-0" -name '*.log' | sort | head -n 1)")
	[ "$(find "$data/none-0" -name '*.log' | wc -l)" -gt 1 ] || die "there is no sealed segment: use more LINES"
	cat_often "$data/none-0/$segment"
	both segment_mount segment_native
	both look_offset look_floor
	both look_offset_again look_time
	grep VmHWM "/proc/$daemon/status" | awk '{ print int($2 / 1024) }' >>"$results/hwm"
	grep VmHWM "/proc/$broker/status" | awk '{ print int($2 / 1024) }' >>"$results/b_hwm"
	if [ "$round" = 1 ]; then check; fi
	for codec in $codecs; do
		rmdir "$mnt/topics/$codec"
		broker_topics --delete --topic "$codec$round"
	done
}

# Measures the first look at a partition of a broker, with a cold cache if the script may empty it.
first_look() {
	"$klogfs" mount "$work/large" "$mnt" 2>"$work/large.log" &
	daemon=$!
	wait_mounted "$mnt" "$daemon" "$work/large.log"
	sync
	echo 3 2>/dev/null >/proc/sys/vm/drop_caches || say "not running as root: the cache is warm"
	ls "$floor" >/dev/null # loads the program
	timed k_look ls -l "$mnt/large-0"
	timed k_tail tail -n 10 "$mnt/large-0/values"
	timed k_head head -n 10 "$mnt/large-0/values"
	timed k_grep grep -m 1 . "$mnt/large-0/records.jsonl"
	kill "$daemon"
	wait "$daemon" || true
	daemon=''
}

# Measures how long a program waits for the size of each view of a broker's partition that is in the page cache.
first_size() {
	local view
	for view in $views; do
		"$klogfs" mount "$work/sized" "$mnt" 2>"$work/sized.log" &
		daemon=$!
		wait_mounted "$mnt" "$daemon" "$work/sized.log"
		cat "$work"/sized/*/*.log >/dev/null
		timed "k_size.$view" wc -c <"$mnt/sized-0/$view"
		kill "$daemon"
		wait "$daemon" || true
		daemon=''
	done
	timed wc_size wc -l "$work"/sized/*/*.log
}

# Measures look-ups by offset again, to compare them with look-ups by time.
look_offset_again() { look k_offset2 -max "$lines" "$mnt/none-0/offset/%d"; }

# Lists many topics, beside a bare go-fuse directory of the same size.
look_topics() {
	"$klogfs" mount "$work/many" "$mnt" 2>"$work/many.log" &
	daemon=$!
	wait_mounted "$mnt" "$daemon" "$work/many.log"
	seq "$topics" | (cd "$mnt/topics" && xargs mkdir)
	for ((round = 1; round <= rounds; round++)); do both list_topics list_floor; done
	kill "$daemon"
	wait "$daemon" || true
	daemon=''
}
list_topics() { timed k_list ls -l "$mnt/topics" >/dev/null; }
list_floor() { timed floor_list ls -l "$floor/dirs" >/dev/null; }

# Copies a partition with six times the input from the broker, and syncs it.
mirror_large() {
	broker_topics --create --topic large --partitions 1
	for i in 1 2 3 4 5 6; do produce large; done
	for ((round = 1; round <= rounds; round++)); do both mirror_klogfs mirror_kcat; done
}
mirror_klogfs() {
	rm -rf "$work/mirror"
	timed k_mirror "$klogfs" mirror --once --topic large "kafka://$addr" "$work/mirror"
}
mirror_kcat() { timed b_mirror consume large; }

# --- output -----------------------------------------------------------------

# speed TEST KLOGFS PEER BYTES PEERNAME TARGET: prints a row with the speeds and their ratio.
speed() {
	awk -v w="$1" -v k="$(median "$2")" -v p="$(median "$3")" -v n="$4" -v peer="$5" -v t="$6" 'BEGIN {
		printf "| %s | %.0f MB/s (%.2f s) | %s: %.0f MB/s (%.2f s) | %.1f × as fast | %s |\n",
			w, n / 1000 / k, k / 1000, peer, n / 1000 / p, p / 1000, p / k, t }'
}

# latency TEST KLOGFS PEER PEERNAME TARGET: prints a row with the latencies and the ratio of their medians.
latency() {
	awk -v w="$1" -v k="$(median "$2")" -v k9="$(median "$2.p99")" -v p="$(median "$3")" -v p9="$(median "$3.p99")" -v peer="$4" -v t="$5" 'BEGIN {
		printf "| %s | %.0f µs (p99 %.0f) | %s: %.0f µs (p99 %.0f) | %.2f × the time | %s |\n", w, k, k9, peer, p, p9, k / p, t }'
}

table() {
	local bytes
	bytes=$(stat -c %s "$input")
	echo "| work | klogfs | peer | ratio | target |"
	echo "| --- | --- | --- | --- | --- |"
	speed "\`cat lines > write\`" k_write.none b_write.none "$bytes" "\`kcat -P -l\`" "≥ 10 × as fast"
	speed "\`cat values\`" k_values.none b_values.none "$bytes" "\`kcat -C -e\`" "≥ 10 × as fast"
	speed "\`cat records.jsonl\`" k_jsonl b_jsonl "$bytes" "\`kcat -C -e -J\`" "≥ 15 × as fast"
	speed "\`cat lines > write\`, lz4" k_write.lz4 b_write.lz4 "$bytes" "\`kcat -P -l -z lz4\`" ""
	speed "\`cat values\`, lz4" k_values.lz4 b_values.lz4 "$bytes" "\`kcat -C -e\`" "≥ 8 × as fast"
	speed "\`cat lines > write\`, zstd" k_write.zstd b_write.zstd "$bytes" "\`kcat -P -l -z zstd\`" ""
	speed "\`cat values\`, zstd" k_values.zstd b_values.zstd "$bytes" "\`kcat -C -e\`" "≥ 5 × as fast"
	speed "\`klogfs mirror --once\`, to disk" k_mirror b_mirror $((6 * bytes)) "\`kcat -C -e\`" "≥ 2.5 × as fast"
	latency "\`offset/<n>\`" k_offset floor "a bare go-fuse file" "≤ 1.1 × the time"
	latency "\`time/<t>\`" k_time k_offset2 "\`offset/<n>\`" "≤ 1.5 × the time"
	awk -v k="$(median k_raw)" -v p="$(median n_raw)" -v n="$repeat" 'BEGIN {
		printf "| `cat` of a sealed segment of 64 MiB, %d times | %.3f s | the file itself: %.3f s | %.2f × the time | ≤ 1.05 × the time |\n",
			n, k / 1000, p / 1000, k / p }'
	awk -v k="$(median k_look)" -v t="$(median k_tail)" -v h="$(median k_head)" -v g="$(median k_grep)" -v n="$large" 'BEGIN {
		printf "| first `ls -l` of a partition of %d GB on a broker'"'"'s disk, cold cache | %d ms; then `tail`: %d ms, `head`: %d ms, `grep -m 1`: %d ms | | | ≤ 100 ms |\n", n, k, t, h, g }'
	for view in $views; do
		speed "first \`wc -c\` of \`$view\`, 1 GiB of a broker's log" "k_size.$view" wc_size $((1 << 30)) "\`wc -l\` of the log" "≥ 1000 MB/s"
	done
	awk -v k="$(median k_list)" -v p="$(median floor_list)" -v n="$topics" 'BEGIN {
		printf "| `ls -l topics`, %d topics | %.2f s | a bare go-fuse directory: %.2f s | %.2f × the time | ≤ 1.3 × the time |\n", n, k / 1000, p / 1000, k / p }'
	printf '| idle mount and `klogfs follow` beside a busy broker with %d partitions | %s | | | < 1 %% of a core |\n' "$topics" "$idle"
	printf '| peak memory of the daemon | %s MiB | broker: %s MiB | | |\n' "$(sort -n "$results/hwm" | tail -n 1)" "$(sort -n "$results/b_hwm" | tail -n 1)"
}

# --- main -------------------------------------------------------------------

prepare
go build -o "$work/bin/" ./internal/test/bench/lookup ./internal/test/bench/barefs ./internal/test/bench/biglog ./internal/test/bench/idle
start_klogfs
"$work/bin/barefs" -dirs "$topics" "$floor" 2>"$work/floor.log" &
floor_pid=$!
wait_mounted "$floor" "$floor_pid" "$work/floor.log"
for ((round = 1; round <= rounds; round++)); do
	say "round $round"
	run_round
done
kill "$daemon"
wait "$daemon" || true
daemon=''
"$work/bin/biglog" "$work/large" large "$large"
for ((round = 1; round <= rounds; round++)); do first_look >/dev/null; done
"$work/bin/biglog" "$work/sized" sized 1
for ((round = 1; round <= rounds; round++)); do first_size >/dev/null; done
look_topics
mirror_large
idle=$("$work/bin/idle" -partitions "$topics" "$klogfs" | sort | paste -sd,)
table
# Also print the warnings and errors of klogfs.
sed -n '/level=WARN\|level=ERROR/s/^/klogfs: /p' "$work/klogfs.log" >&2
