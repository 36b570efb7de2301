#!/usr/bin/env bash
# Compares the speed of klogfs with that of alternatives, and prints Markdown tables.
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
seed=0 codecs='none lz4 zstd'

[ "$(id -u)" = 0 ] || say "not running as root: sealed segments are read without passthrough"

# --- tests ------------------------------------------------------------------

append() { cat "$input" >"$1-0/write"; }
cat_often() { for ((i = 0; i < repeat; i++)); do cat "$1" >/dev/null; done; }

# look NAME ARGS...: measures look-ups and stores their median. It first
# warms up with some look-ups that don't count. Each run uses new random numbers.
look() {
	local name=$1 p50
	"$work/bin/lookup" -n $((lookups / 10 + 1)) -seed $((seed += 1)) "${@:2}" >/dev/null
	read -r p50 _ < <("$work/bin/lookup" -n "$lookups" -seed $((seed += 1)) "${@:2}")
	echo "$p50" >>"$results/$name"
}

write_klogfs() { warmed "store_write.$codec" append "$mnt/$codec"; }
write_file() { warmed "file_write.$codec" append "$work/file"; }

# klogfs produce syncs a store that it has opened, so cat is measured with a sync too.
append_synced() { append "$1" && sync "$1-0/write"; }
write_synced() {
	klogfs_topic synced --config "compression.type=$codec"
	warmed "synced_write.$codec" append_synced "$mnt/synced"
	"$klogfs" topic delete "$mnt" --topic synced >/dev/null
}
write_produce() {
	klogfs_topic produced --config "compression.type=$codec"
	warmed "mount_produce.$codec" "$klogfs" produce "$mnt" produced "$input"
	"$klogfs" topic delete "$mnt" --topic produced >/dev/null
	mkdir "$work/produced"
	"$klogfs" topic create --log-dirs "$work/produced" --topic produced --config "compression.type=$codec" &>/dev/null
	warmed "store_produce.$codec" "$klogfs" produce "$work/produced" produced "$input"
	rm -r "$work/produced"
}

# refill replaces the records that cat has written in one burst.
refill() {
	rmdir "$mnt/topics/$codec"
	klogfs_topic "$codec" --config "compression.type=$codec"
	cat "$work/json" >"$mnt/$codec-0/write.jsonl"
}

# The store needs no broker, but all its peers do.
read_klogfs() { warmed "store_read.$codec" cat "$mnt/$codec-0/values"; }
read_peers() {
	warmed "kcat_read.$codec" kcat_consume "$codec"
	warmed "client_read.$codec" client "$codec" consume "$lines"
}

jsonl_klogfs() { timed k_jsonl cat "$mnt/none-0/records.jsonl"; }
jsonl_kcat() { timed b_jsonl kcat_consume none -J; }

# Each round creates new topics, so their files are not cached yet.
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
	kcat_consume none | cmp - "$input" || die "kcat: the records differ from the input"
	client none consume "$lines" | cmp - "$input" || die "franz-go: the records differ from the input"
	cmp "$mnt/raw/none-0/$segment" "$data/none-0/$segment" || die "the segment in raw/ differs from the file"
}

run_round() {
	for codec in $codecs; do
		klogfs_topic "$codec" --config "compression.type=$codec"
		both write_klogfs write_file
		rm "$work/file-0/write"
		both write_produce write_synced
		refill
		both read_klogfs read_peers >/dev/null
	done
	both jsonl_klogfs jsonl_kcat >/dev/null
	segment=$(basename "$(find "$data/none-0" -name '*.log' | sort | head -n 1)")
	[ "$(find "$data/none-0" -name '*.log' | wc -l)" -gt 1 ] || die "there is no sealed segment: use more LINES"
	cat_often "$data/none-0/$segment"
	both segment_mount segment_native
	both look_offset look_floor
	both look_offset_again look_time
	grep VmHWM "/proc/$daemon/status" | awk '{ print int($2 / 1024) }' >>"$results/hwm"
	grep VmHWM "/proc/$broker/status" | awk '{ print int($2 / 1024) }' >>"$results/b_hwm"
	if [ "$round" = 1 ]; then check; fi
	for codec in $codecs; do rmdir "$mnt/topics/$codec"; done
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
	"$klogfs" mount --create "$work/many" "$mnt" 2>"$work/many.log" &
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
	for i in 1 2 3 4 5 6; do fill_topic large none; done
	for ((round = 1; round <= rounds; round++)); do both mirror_klogfs mirror_client; done
}
mirror_klogfs() {
	rm -rf "$work/mirror"
	timed k_mirror "$klogfs" mirror --once --topic large "kafka://$addr" "$work/mirror"
}
mirror_client() { timed b_mirror client large consume $((6 * lines)) >/dev/null; }

# started NAME COMMAND...: measures how long a command takes, in µs. One run is too short for that.
started() {
	local name=$1 runs=100 from to i
	shift
	from=${EPOCHREALTIME/[.,]/}
	for ((i = 0; i < runs; i++)); do "$@"; done >/dev/null
	to=${EPOCHREALTIME/[.,]/}
	echo $(((to - from) / runs)) >>"$results/$name"
}
start_version() { started k_version "$klogfs" --version; }
start_kcat() { started b_version kcat -V; }

# --- output -----------------------------------------------------------------

# stream CODEC: prints a row of the first table.
stream() {
	awk -v codec="$1" -v kcat="$(median "kcat_read.$1")" -v client="$(median "client_read.$1")" -v read="$(median "store_read.$1")" \
		-v file="$(median "file_write.$1")" -v write="$(median "store_write.$1")" 'BEGIN {
		printf "| %s | %d ms | %d ms | %d ms, %.1f × | %d ms | %d ms, %.2f × |\n", codec, kcat, client, read, (kcat < client ? kcat : client) / read, file, write, file / write }'
}

# pair WORK KLOGFS PEERNAME PEER [UNIT]: prints a row of the second table.
pair() { echo "| $1 | $(median "$2") ${5:-ms} | $3: $(median "$4") ${5:-ms} |"; }

tables() {
	echo '| codec | kcat | franz-go | `cat values` | `cat` into a file | `cat > write` |'
	echo "| --- | --- | --- | --- | --- | --- |"
	for codec in $codecs; do stream "$codec"; done
	echo
	echo "| work | klogfs | beside it |"
	echo "| --- | --- | --- |"
	for codec in $codecs; do
		pair "\`klogfs produce\` to a store, $codec" "store_produce.$codec" '`cat > write` and `sync`' "synced_write.$codec"
		pair "\`klogfs produce\` to its mount, $codec" "mount_produce.$codec" '`cat > write`' "store_write.$codec"
	done
	pair '`cat records.jsonl`' k_jsonl '`kcat -J`' b_jsonl
	pair "\`klogfs mirror --once\` of $((6 * lines)) lines, with the sync" k_mirror 'franz-go to `/dev/null`' b_mirror
	pair '`klogfs --version`' k_version '`kcat -V`' b_version µs
	pair '`offset/<n>`' k_offset 'a bare go-fuse file' floor µs
	pair '`time/<t>`' k_time '`offset/<n>`' k_offset2 µs
	pair "\`cat\` of a sealed segment of 64 MiB, $repeat times" k_raw 'the file itself' n_raw
	pair "\`ls -l topics\`, $topics topics" k_list 'a bare go-fuse directory' floor_list
	for view in $views; do
		pair "first \`wc -c\` of \`$view\`, 1 GiB of a broker's log" "k_size.$view" '`wc -l` of the log' wc_size
	done
	echo "| first \`ls -l\` of $large GB on a broker's disk, cold cache | $(median k_look) ms |" \
		"then \`tail\`: $(median k_tail) ms, \`head\`: $(median k_head) ms, \`grep -m 1\`: $(median k_grep) ms |"
	echo "| idle mount and \`klogfs follow\` beside a busy broker with $topics partitions | $idle | |"
	echo "| peak memory | $(sort -n "$results/hwm" | tail -n 1) MiB | the broker: $(sort -n "$results/b_hwm" | tail -n 1) MiB |"
}

# --- main -------------------------------------------------------------------

prepare
go build -o "$work/bin/" ./internal/test/bench/lookup ./internal/test/bench/barefs ./internal/test/bench/biglog ./internal/test/bench/idle
for ((round = 1; round <= rounds; round++)); do both start_version start_kcat; done
mkdir "$work/file-0"
dated | as_json >"$work/json"
for codec in $codecs; do
	broker_topics --create --topic "$codec" --partitions 1
	fill_topic "$codec" "$codec"
done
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
tables
# Also print the warnings and errors of klogfs.
sed -n '/level=WARN\|level=ERROR/s/^/klogfs: /p' "$work/klogfs.log" >&2
