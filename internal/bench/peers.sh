#!/usr/bin/env bash
# Compares the speed of klogfs with that of alternatives, and prints a Markdown table.
#
#   internal/bench/peers.sh            run it as root, to measure passthrough of sealed segments
#
# These variables change the defaults: ROUNDS=5 LINES=2000000 LOOKUPS=20000 REPEAT=20 LARGE=10 TOPICS=10000. LARGE
# is the size in GB of a partition that is only looked at. On XFS and Btrfs it takes little space.
# KLOGFS is the binary to measure; by default the script builds it. It needs FUSE, python3,
# kcat and java, and the first time mvn to download Kafka.
#
# Each result is the median of all rounds. In each round, klogfs and its peer run one after
# the other. The order changes with every round.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
repo=$(cd "$here/../.." && pwd)
rounds=${ROUNDS:-5} lines=${LINES:-2000000} lookups=${LOOKUPS:-20000} repeat=${REPEAT:-20} large=${LARGE:-10} topics=${TOPICS:-10000}
kafka_version=4.4.0
kafka=${KLOGFS_KAFKA_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/klogfs-test/kafka-$kafka_version}

work=$(mktemp -d "${TMPDIR:-/tmp}/klogfs-peers.XXXXXX")
mnt=$work/mnt data=$work/data floor=$work/floor input=$work/lines results=$work/results
daemon='' floor_pid='' broker='' seed=0
codecs='none lz4 zstd' # values of kcat -z
mkdir "$mnt" "$floor" "$results" "$work/bin"

say() { echo "peers.sh: $*" >&2; }
die() { say "$*"; exit 1; }

cleanup() {
	local status=$?
	trap - EXIT INT TERM
	# The servers unmount their file systems. Detach those that are still mounted.
	for pid in $daemon $floor_pid $broker; do kill "$pid" 2>/dev/null || true; done
	for pid in $daemon $floor_pid $broker; do wait "$pid" 2>/dev/null || true; done
	for dir in "$mnt" "$floor"; do
		if mountpoint -q "$dir"; then umount -l "$dir" || true; fi
	done
	if mountpoint -q "$mnt" || mountpoint -q "$floor"; then
		say "not deleted, because it still has a mount: $work"
	else
		rm -rf "$work"
	fi
	exit "$status"
}
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

for tool in go python3 kcat java cmp mountpoint; do
	command -v "$tool" >/dev/null || die "$tool is missing"
done
[ -e /dev/fuse ] || die "/dev/fuse is missing"
[ "$(id -u)" = 0 ] || say "not running as root: sealed segments are read without passthrough"

# --- helpers ----------------------------------------------------------------

# Downloads Kafka to the same directory as internal/kafkatest. The directory has a temporary
# name until the download is complete.
fetch_kafka() {
	[ -e "$kafka/kafka_2.13-$kafka_version.jar" ] && return
	command -v mvn >/dev/null || die "mvn is missing, which is needed to download Kafka to $kafka"
	mkdir -p "$(dirname "$kafka")"
	local tmp dep
	tmp=$(mktemp -d "$(dirname "$kafka")/.kafka-XXXXXX")
	{
		echo '<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>'
		echo '<groupId>klogfs</groupId><artifactId>peers</artifactId><version>1</version><dependencies>'
		for dep in org.apache.kafka:kafka_2.13:$kafka_version org.apache.kafka:kafka-tools:$kafka_version org.slf4j:slf4j-simple:1.7.36; do
			IFS=: read -r g a v <<<"$dep"
			echo "<dependency><groupId>$g</groupId><artifactId>$a</artifactId><version>$v</version></dependency>"
		done
		echo '</dependencies></project>'
	} >"$tmp/pom.xml"
	(
		flock 9
		if [ ! -e "$kafka/kafka_2.13-$kafka_version.jar" ]; then
			mvn -B -q -f "$tmp/pom.xml" dependency:copy-dependencies -DoutputDirectory="$tmp/jars"
			mv -T "$tmp/jars" "$kafka"
		fi
	) 9>>"$kafka.lock"
	rm -rf "$tmp"
}

java_main() { java -XX:TieredStopAtLevel=1 -Xmx256m -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$kafka/*" "$@"; }

free_port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }

# Starts a broker with the heap size of kafka-server-start.sh. Its properties are the defaults,
# except that it deletes files sooner.
start_broker() {
	local port controller
	port=$(free_port) controller=$(free_port)
	addr=127.0.0.1:$port
	cat >"$work/server.properties" <<-END
		process.roles=broker,controller
		node.id=1
		listeners=PLAINTEXT://$addr,CONTROLLER://127.0.0.1:$controller
		advertised.listeners=PLAINTEXT://$addr,CONTROLLER://127.0.0.1:$controller
		controller.listener.names=CONTROLLER
		controller.quorum.bootstrap.servers=127.0.0.1:$controller
		log.dirs=$work/kafka
		offsets.topic.replication.factor=1
		log.segment.delete.delay.ms=100
	END
	java_main kafka.tools.StorageTool format --standalone -t "$(java_main kafka.tools.StorageTool random-uuid)" \
		-c "$work/server.properties" >"$work/broker.log" 2>&1 || die "$(tail -20 "$work/broker.log")"
	java -Xms1g -Xmx1g -XX:+UseG1GC -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$kafka/*" \
		kafka.Kafka "$work/server.properties" >>"$work/broker.log" 2>&1 &
	broker=$!
	until kcat -L -m 2 -b "$addr" >/dev/null 2>&1; do
		kill -0 "$broker" 2>/dev/null || die "the broker exited: $(tail -20 "$work/broker.log")"
		sleep 0.2
	done
}

broker_topics() {
	java_main org.apache.kafka.tools.TopicCommand --bootstrap-server "$addr" "$@" >>"$work/broker.log" 2>&1
}

# wait_mounted DIR PID LOG
wait_mounted() {
	until grep -q 'mounted on' "$3" 2>/dev/null; do
		kill -0 "$2" 2>/dev/null || die "mounting failed: $(cat "$3")"
		sleep 0.05
	done
}

start_klogfs() {
	"$klogfs" mount --allow-delete -c log.segment.bytes=67108864 "$data" "$mnt" 2>"$work/klogfs.log" &
	daemon=$!
	wait_mounted "$mnt" "$daemon" "$work/klogfs.log"
}

klogfs_topic() { "$klogfs" topic create --mount "$mnt" --topic "$1" --partitions 1 "${@:2}" >/dev/null; }

# On a virtual machine, writing to new pages of the page cache is several times slower than
# writing to reused ones (0.5 s instead of 0.07 s for 200 MB), because the host must allocate
# memory. So before each write test, write as much data and delete it. Then sync, so that
# a test doesn't have to write data of the previous one.
warm() {
	for i in 1 2 3; do cat "$input" >"$work/warm.$i"; done
	rm -f "$work"/warm.*
	sync
}

# timed NAME COMMAND...: runs a command and adds its time in ms to the results of NAME.
timed() {
	local name=$1 from to
	shift
	from=${EPOCHREALTIME/[.,]/}
	"$@"
	to=${EPOCHREALTIME/[.,]/}
	echo $(((to - from) / 1000)) >>"$results/$name"
}

median() { sort -n "$results/$1" | awk '{ v[NR] = $1 } END { print NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'; }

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

# both A B: runs both commands. The order changes with every round.
both() {
	if ((round % 2)); then $1; $2; else $2; $1; fi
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
	kill "$daemon"
	wait "$daemon" || true
	daemon=''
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
	awk -v k="$(median k_look)" -v t="$(median k_tail)" -v n="$large" 'BEGIN {
		printf "| first `ls -l` of a partition of %d GB on a broker'"'"'s disk, cold cache | %d ms; then `tail -n 10`: %d ms | | | ≤ 100 ms |\n", n, k, t }'
	awk -v k="$(median k_list)" -v p="$(median floor_list)" -v n="$topics" 'BEGIN {
		printf "| `ls -l topics`, %d topics | %.2f s | a bare go-fuse directory: %.2f s | %.2f × the time | ≤ 1.3 × the time |\n", n, k / 1000, p / 1000, k / p }'
	printf '| idle mount and `klogfs follow` beside a busy broker with %d partitions | %s | | | < 1 %% of a core |\n' "$topics" "$idle"
	printf '| peak memory of the daemon | %s MiB | broker: %s MiB | | |\n' "$(sort -n "$results/hwm" | tail -n 1)" "$(sort -n "$results/b_hwm" | tail -n 1)"
}

# --- main -------------------------------------------------------------------

cd "$repo"
klogfs=${KLOGFS:-$work/bin/klogfs}
[ -n "${KLOGFS:-}" ] || CGO_ENABLED=0 go build -o "$klogfs" .
go build -o "$work/bin/" ./internal/bench/lookup ./internal/bench/barefs ./internal/bench/biglog ./internal/bench/idle
fetch_kafka
say "$lines lines, $rounds rounds"
"$here/lines.py" "$lines" >"$input"
start_broker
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
look_topics
mirror_large
idle=$("$work/bin/idle" -partitions "$topics" "$klogfs" | sort | paste -sd,)
table
# Also print the warnings and errors of klogfs.
sed -n '/level=WARN\|level=ERROR/s/^/klogfs: /p' "$work/klogfs.log" >&2
