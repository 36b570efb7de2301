# shellcheck shell=bash
# What the scripts in this directory share: a directory to work in, a broker, a store, and a clock.

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
repo=$(cd "$here/../../.." && pwd)
rounds=${ROUNDS:-5} lines=${LINES:-2000000}
kafka_version=4.4.0
kafka=${KLOGFS_KAFKA_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/klogfs-test/kafka-$kafka_version}

work=$(mktemp -d "${TMPDIR:-/tmp}/klogfs-bench.XXXXXX")
mnt=$work/mnt data=$work/data cluster=$work/cluster floor=$work/floor input=$work/lines results=$work/results
daemon='' floor_pid='' broker='' delay_pid='' holder='' bucket_pid='' more_pids=''
# The host of the broker's second listener, and the network namespace of the clients, if that isn't the script's.
near_host=127.0.0.1 namespace=''
mkdir "$mnt" "$cluster" "$floor" "$results" "$work/bin"

say() { echo "${0##*/}: $*" >&2; }
die() { say "$*"; exit 1; }

cleanup() {
	local status=$?
	trap - EXIT INT TERM
	# The servers unmount their file systems. Detach those that are still mounted.
	for pid in $daemon $floor_pid $broker $delay_pid $bucket_pid $holder $more_pids; do kill "$pid" 2>/dev/null || true; done
	for pid in $daemon $floor_pid $broker $delay_pid $bucket_pid $holder $more_pids; do wait "$pid" 2>/dev/null || true; done
	for dir in "$mnt" "$cluster" "$floor"; do
		if mountpoint -q "$dir"; then umount -l "$dir" || true; fi
	done
	if mountpoint -q "$mnt" || mountpoint -q "$cluster" || mountpoint -q "$floor"; then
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

# Downloads Kafka to the same directory as internal/test/kafkatest. The directory has a temporary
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

# free_port never prints a port twice, because the first one may not be in use yet.
free_port() {
	local port
	port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
	if mkdir "$work/port-$port" 2>/dev/null; then echo "$port"; else free_port; fi
}

# Starts a broker with the heap size of kafka-server-start.sh. Its properties are the defaults,
# except that it deletes files and starts groups sooner. Clients that come through its listener at $near are sent to $far.
start_broker() {
	local port controller
	port=$(free_port) controller=$(free_port)
	addr=127.0.0.1:$port near=$near_host:$(free_port) far=127.0.0.1:$(free_port)
	[ "$near_host" = 127.0.0.1 ] || far=$near # no proxy is between
	cat >"$work/server.properties" <<-END
		process.roles=broker,controller
		node.id=1
		listeners=PLAINTEXT://$addr,CONTROLLER://127.0.0.1:$controller,FAR://$near
		advertised.listeners=PLAINTEXT://$addr,CONTROLLER://127.0.0.1:$controller,FAR://$far
		listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,FAR:PLAINTEXT
		controller.listener.names=CONTROLLER
		controller.quorum.bootstrap.servers=127.0.0.1:$controller
		log.dirs=$work/kafka
		offsets.topic.replication.factor=1
		transaction.state.log.replication.factor=1
		transaction.state.log.min.isr=1
		log.segment.delete.delay.ms=100
		group.initial.rebalance.delay.ms=0
		socket.send.buffer.bytes=${SOCKET_BUFFER:-102400}
		socket.receive.buffer.bytes=${SOCKET_BUFFER:-102400}
	END
	java_main kafka.tools.StorageTool format --standalone -t "$(java_main kafka.tools.StorageTool random-uuid)" \
		-c "$work/server.properties" >"$work/broker.log" 2>&1 || die "$(tail -20 "$work/broker.log")"
	launch_broker
	until kcat -L -m 2 -b "$addr" >/dev/null 2>&1; do
		kill -0 "$broker" 2>/dev/null || die "the broker exited: $(tail -20 "$work/broker.log")"
		sleep 0.2
	done
}

# run_broker PROPERTIES must run in the background.
run_broker() {
	exec java -Xms1g -Xmx1g -XX:+UseG1GC -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$kafka/*" \
		kafka.Kafka "$1" >>"$work/broker.log" 2>&1
}

launch_broker() {
	run_broker "$work/server.properties" &
	broker=$!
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
	"$klogfs" mount --create --allow-delete -c log.segment.bytes=67108864 "$data" "$mnt" 2>"$work/klogfs.log" &
	daemon=$!
	wait_mounted "$mnt" "$daemon" "$work/klogfs.log"
}

klogfs_topic() { "$klogfs" topic create --mount "$mnt" --topic "$1" --partitions 1 "${@:2}" >/dev/null; }

# The peers: a franz-go client, and kcat. By default, kcat pauses when it has fetched 100,000 records ahead, and waits
# half a second at the end.
client() { ${namespace:+nsenter "--net=$namespace"} "$work/bin/client" "$addr" "$@"; }
kcat_consume() {
	${namespace:+nsenter "--net=$namespace"} kcat -C -b "$addr" -e -q \
		-X queued.min.messages=10000000 -X queued.max.messages.kbytes=2097151 -X fetch.wait.max.ms=10 -t "$@"
}

# dated [keyed] puts a timestamp and a key before each line of the input, with tabs. The times are as far apart as the field ts, and end
# three hours ago. The key is the customer, or else empty. Records of one burst would share their times, and be easier to merge.
dated() {
	awk -F '"' -v keyed="${1:-}" -v start=$(((EPOCHSECONDS - 3 * 3600) * 1000 - 37 * lines)) \
		'{ printf "%.0f\t%s\t%s\n", start + 37 * NR, keyed ? $6 : "", $0 }' "$input"
}

# as_json turns such lines into those of write.jsonl.
as_json() { awk -F '\t' '{ printf "{\"timestamp\":%s,\"key\":%s,\"value\":%s}\n", $1, $2 == "" ? "null" : "\"" $2 "\"", $3 }'; }

# in_large_writes copies its input. Each of awk's small writes to a mount would become batches of its own.
in_large_writes() { dd bs=1M iflag=fullblock status=none; }

# fill_topic TOPIC CODEC [keyed] writes the input to a topic of the broker. Each record has its own time.
fill_topic() { dated "${3:-}" | client "$1" fill "$2"; }

# timed NAME COMMAND...: runs a command and adds its time in ms to the results of NAME.
timed() {
	local name=$1 from to
	shift
	from=${EPOCHREALTIME/[.,]/}
	"$@"
	to=${EPOCHREALTIME/[.,]/}
	echo $(((to - from) / 1000)) >>"$results/$name"
}

# On a virtual machine, writing to new pages of the page cache is several times slower than
# writing to reused ones (0.5 s instead of 0.07 s for 200 MB), because the host must allocate
# memory. So before each test, write as much data and delete it. Then sync, so that
# a test doesn't have to write data of the previous one.
warm() {
	for i in 1 2 3; do cat "$input" >"$work/warm.$i"; done
	rm -f "$work"/warm.*
	sync
}

warmed() { warm; timed "$@"; }

# cpu PID prints the nanoseconds that a process's threads have run.
cpu() { cat "/proc/$1"/task/*/schedstat | awk '{ sum += $1 } END { printf "%.0f", sum }'; }
peak() { awk '/^VmHWM/ { printf "%d MiB", $2 / 1024 }' "/proc/$1/status"; }

median() { sort -n "$results/$1" | awk '{ v[NR] = $1 } END { print NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'; }

# fastest NAME...: prints the lowest median.
fastest() { for name; do median "$name"; done | sort -n | sed -n 1p; }

# both A B: runs both commands. The order changes with every round.
both() {
	if ((round % 2)); then $1; $2; else $2; $1; fi
}

# Builds klogfs, writes the input, and starts a broker.
prepare() {
	cd "$repo"
	klogfs=${KLOGFS:-$work/bin/klogfs}
	[ -n "${KLOGFS:-}" ] || CGO_ENABLED=0 go build -tags urfave_cli_no_docs -o "$klogfs" .
	go build -o "$work/bin/" ./internal/test/bench/client
	fetch_kafka
	say "$lines lines, $rounds rounds"
	"$here/lines.py" "$lines" >"$input"
	start_broker
}
