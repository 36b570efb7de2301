#!/usr/bin/env bash
# Measures a backup in a bucket, and prints a Markdown table. The bucket is in MinIO, behind a proxy that counts the requests and
# waits for DELAY=30ms before each answer. The backups aren't encrypted, so that zstd can read their objects.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. ROWS chooses a part:
#
#   mirror   mirror --once of the input, beside a mirror into a directory and zstd -3 of its logs
#   cat      klogfs cat of that backup, beside rclone cat of its data objects piped to zstd -d
#   keyed    the input in 64 partitions: klogfs cat, cat in a new mount, and a restore to a directory, beside the same peer
#   lookup   the requests for single records among PARTITIONS=5000
#   idle     the requests of a mirror of those partitions in IDLE=60 seconds without a record
#   busy     the same in BUSY=100 seconds, while each partition gets a record every second
#   memory   the peaks of the mirror, of cat and of the busy mirror, beside those with a directory
#   start    100 starts of commands without a bucket, beside the binary BEFORE. It is left out without that variable
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
delay=${DELAY:-30ms} partitions=${PARTITIONS:-5000} idle_seconds=${IDLE:-60} busy_seconds=${BUSY:-100}
rows=${ROWS:-mirror cat keyed lookup idle busy memory ${BEFORE:+start}}

for tool in minio rclone zstd curl jq; do
	command -v "$tool" >/dev/null || die "$tool is missing"
done
for row in $rows; do
	[[ $row =~ ^(mirror|cat|keyed|lookup|idle|busy|memory|start)$ ]] || die "ROWS has the unknown row $row"
	[ "$row" != start ] || [ -x "${BEFORE:-}" ] || die "the row start needs BEFORE, the absolute path of another klogfs"
done

# Starts MinIO and the proxy. klogfs and rclone's remote far: use the proxy, and the remote near: doesn't.
start_bucket() {
	local server proxy
	server=127.0.0.1:$(free_port)
	proxy=127.0.0.1:$(free_port)
	unset "${!AWS_@}" "${!RCLONE_@}" KLOGFS_KEY_FILE
	export AWS_ENDPOINT_URL=http://$proxy AWS_REGION=us-east-1 AWS_ACCESS_KEY_ID=bench AWS_SECRET_ACCESS_KEY=made-up-secret
	export AWS_EC2_METADATA_DISABLED=true AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null
	export RCLONE_CONFIG=$work/rclone.conf
	printf '[%s]\ntype = s3\nprovider = Minio\nenv_auth = true\nendpoint = http://%s\n' near "$server" far "$proxy" >"$RCLONE_CONFIG"
	go build -o "$work/bin/" ./internal/test/bench/s3proxy
	HOME=$work MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY MINIO_UPDATE=off MINIO_BROWSER=off \
		minio server --quiet --address "$server" "$work/minio" >"$work/minio.log" 2>&1 &
	bucket_pid=$!
	"$work/bin/s3proxy" "$proxy" "http://$server" "$delay" &
	delay_pid=$!
	until curl -fs "http://$server/minio/health/cluster" >/dev/null; do
		kill -0 "$bucket_pid" 2>/dev/null || die "MinIO exited: $(cat "$work/minio.log")"
		sleep 0.1
	done
	rclone mkdir near:bench
}

# requests prints the number of requests since its last call.
requests() { curl -fsS "$AWS_ENDPOINT_URL/_counts" | jq .Requests; }
states() { rclone lsf near:bench/wide/states | wc -l; }
run() { "$@" 2>"$work/klogfs.log" || die "$(cat "$work/klogfs.log")"; }
ratio() { awk -v a="$1" -v b="$2" 'BEGIN { printf "%.1f", a / b }'; }
print_row() { echo "| $1 | $2 | ${3:-} |"; }

# once FUNCTION runs a function that several rows need, unless it has run.
once() {
	[ ! -e "$results/$1.done" ] || return 0
	"$1"
	touch "$results/$1.done"
}

# mirror TOPIC TARGET
mirror() { run "$klogfs" mirror --once --topic "$1" "kafka://$addr" "$2"; }

# The topic long has the input in one partition, and a backup in the bucket and in a directory.
fill_long() {
	"$klogfs" topic create "kafka://$addr" --topic long --partitions 1 >/dev/null
	fill_topic long none
	mirror long s3://bench/long
	mirror long "$work/long"
	"$klogfs" cat s3://bench/long long | cmp - "$input"
}

# The topic wide has many partitions, with up to 100 records each.
fill_wide() {
	"$klogfs" topic create "kafka://$addr" --topic wide --partitions "$partitions" --timeout 10m >/dev/null
	"$klogfs" cat --timeout 10m "kafka://$addr" wide >/dev/null || [ $? = 1 ] # it waits for all partitions, and finds no records
	head -n $((100 * partitions)) "$input" | client wide spread none
	mirror wide s3://bench/wide
}

mirror_and_compress() {
	mirror long "$work/copy"
	cat "$work"/copy/long-0/*.log | zstd -3 -q >"$work/copy/logs.zst"
}
time_bucket() { timed bucket mirror long "s3://bench/round-$round"; }
time_directory() { timed directory mirror_and_compress; }

row_mirror() {
	once fill_long
	for ((round = 1; round <= rounds; round++)); do
		warm
		both time_bucket time_directory
		compressed=$(stat -c %s "$work/copy/logs.zst")
		rm -r "$work/copy"
		rclone purge -q "near:bench/round-$round"
	done
	print_row "\`mirror --once\`" "$(median bucket) ms, $(ratio "$(median directory)" "$(median bucket)") ×" \
		"into a directory, and \`zstd -3\`: $(median directory) ms"
	print_row 'its size' "$(ratio "$(rclone size --json near:bench/long | jq .bytes)" 1000000) MB" "\`zstd -3\`: $(ratio "$compressed" 1000000) MB"
}

download() { rclone cat "far:bench/$1/data" | zstd -d -q; }
time_cat() { timed cat run "$klogfs" cat s3://bench/long long >/dev/null; }
time_rclone() { timed rclone download long >/dev/null; }

# in_mount COMMAND... runs a command beside a new mount of the backup keyed.
in_mount() {
	: >"$work/klogfs.log"
	"$klogfs" mount s3://bench/keyed "$cluster" 2>"$work/klogfs.log" &
	daemon=$!
	wait_mounted "$cluster" "$daemon" "$work/klogfs.log"
	"$@"
	"$klogfs" umount "$cluster"
	wait "$daemon"
	daemon=''
}
cat_values() { cat "$cluster"/keyed-*/values; }

row_keyed() {
	local name
	"$klogfs" topic create "kafka://$addr" --topic keyed --partitions 64 >/dev/null
	fill_topic keyed none keyed
	mirror keyed s3://bench/keyed
	in_mount cat_values >"$work/got"
	LC_ALL=C sort "$work/got" | cmp - <(LC_ALL=C sort "$input")
	rm "$work/got"
	for ((round = 1; round <= rounds; round++)); do
		timed keyed.rclone download keyed >/dev/null
		timed keyed.cat run "$klogfs" cat s3://bench/keyed keyed >/dev/null
		in_mount warmed keyed.mount cat_values >/dev/null
		warmed keyed.restore run "$klogfs" restore s3://bench/keyed "$work/restored" >/dev/null
		rm -r "$work/restored"
	done
	for name in cat mount restore; do
		print_row "$name, 64 partitions" "$(median "keyed.$name") ms, $(ratio "$(median keyed.rclone)" "$(median "keyed.$name")") ×" \
			"\`rclone cat\` and \`zstd -d\`: $(median keyed.rclone) ms"
	done
}

row_cat() {
	once fill_long
	for ((round = 1; round <= rounds; round++)); do both time_cat time_rclone; done
	print_row "\`klogfs cat\`" "$(median cat) ms, $(ratio "$(median rclone)" "$(median cat)") ×" "\`rclone cat\` and \`zstd -d\`: $(median rclone) ms"
}

# expect_record PARTITION OFFSET COMMAND...: the command must print the value that the broker has there.
expect_record() {
	local want got
	want=$("$klogfs" cat -p "$1" -o "$2" -n 1 "kafka://$addr" wide)
	got=$("${@:3}")
	[ "$got" = "$want" ] || die "wide-$1 has $got at offset $2, instead of $want"
}

row_lookup() {
	local middle=$((partitions / 2)) first next other
	once fill_wide
	requests >/dev/null
	expect_record "$middle" 1 "$klogfs" cat -p "$middle" -o 1..2 s3://bench/wide wide
	print_row "one record among $partitions partitions, with \`klogfs cat\`" "$(requests) requests"

	"$klogfs" mount s3://bench/wide "$mnt" 2>"$work/mount.log" &
	daemon=$!
	wait_mounted "$mnt" "$daemon" "$work/mount.log"
	expect_record "$middle" 1 cat "$mnt/wide-$middle/offset/1"
	first=$(requests)
	expect_record "$middle" 2 cat "$mnt/wide-$middle/offset/2"
	next=$(requests)
	expect_record 0 1 cat "$mnt/wide-0/offset/1"
	other=$(requests)
	stop_daemon
	print_row 'the same with a new mount; the next record; one of another partition' "$first, $next and $other requests"
}

# follow TARGET starts a mirror of the topic wide, and waits until it has caught up.
follow() {
	: >"$work/mirror.log"
	"$klogfs" mirror --topic wide "kafka://$addr" "$1" 2>>"$work/mirror.log" &
	daemon=$!
	until grep -q 'caught up' "$work/mirror.log"; do
		kill -0 "$daemon" 2>/dev/null || die "the mirror exited: $(cat "$work/mirror.log")"
		sleep 0.1
	done
}

stop_daemon() {
	kill "$daemon"
	wait "$daemon"
	daemon=''
}

row_idle() {
	once fill_wide
	follow s3://bench/wide
	requests >/dev/null
	sleep "$idle_seconds"
	print_row "an idle mirror of $partitions partitions" "$(ratio $((60 * $(requests))) "$idle_seconds") requests a minute"
	stop_daemon
}

# trickle SECONDS gives each partition a record every second.
trickle() {
	local second
	for ((second = 0; second < $1; second++)); do
		head -n "$partitions" "$input"
		sleep 1
	done | client wide spread none
}

measure_busy() {
	local before
	once fill_wide
	follow s3://bench/wide
	before=$(states)
	requests >/dev/null
	trickle "$busy_seconds"
	busy_requests=$(requests)
	busy_commits=$(($(states) - before))
	busy_peak=$(peak "$daemon")
	stop_daemon
	((busy_commits > 0)) || die "the mirror has committed nothing in $busy_seconds seconds"
}

row_busy() {
	once measure_busy
	print_row "$partitions partitions that each get a record every second" \
		"$(ratio "$busy_requests" "$busy_commits") requests a commit, $busy_commits commits in $busy_seconds s" \
		"an object for each partition: $partitions requests a commit"
}

# peak_of ARGUMENT... runs klogfs, and prints its peak memory.
peak_of() {
	run python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, check=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss // 1024, "MiB")' "$klogfs" "$@"
}

row_memory() {
	local bucket directory
	once fill_long
	bucket=$(peak_of mirror --once --topic long "kafka://$addr" s3://bench/memory)
	directory=$(peak_of mirror --once --topic long "kafka://$addr" "$work/memory")
	print_row "peak memory of \`mirror --once\`" "$bucket" "with a directory: $directory"
	bucket=$(peak_of cat s3://bench/long long)
	directory=$(peak_of cat "$work/long" long)
	print_row "of \`klogfs cat\`" "$bucket" "with a directory: $directory"
	once measure_busy
	mirror wide "$work/wide"
	follow "$work/wide"
	trickle $((busy_seconds / 3))
	print_row 'of the busy mirror' "$busy_peak" "with a directory: $(peak "$daemon")"
	stop_daemon
}

# repeat COMMAND... runs a command 100 times.
repeat() {
	local i
	for ((i = 0; i < 100; i++)); do "$@" >/dev/null; done
}
time_now() { timed "now.${arguments[0]}" repeat "$klogfs" "${arguments[@]}"; }
time_before() { timed "before.${arguments[0]}" repeat "$BEFORE" "${arguments[@]}"; }

# measure_start ARGUMENT... prints a row.
measure_start() {
	arguments=("$@")
	for ((round = 1; round <= rounds; round++)); do both time_now time_before; done
	print_row "a start of \`klogfs $1\` without a bucket" "$(ratio "$(median "now.$1")" 100) ms" \
		"the other binary: $(ratio "$(median "before.$1")" 100) ms"
}

row_start() {
	mkdir "$data"
	run "$BEFORE" topic create --log-dirs "$data" --topic t >/dev/null
	echo x | run "$BEFORE" produce "$data" t
	measure_start --version
	measure_start cat "$data" t
}

prepare
start_bucket
echo '| work | klogfs | beside it |'
echo '| --- | --- | --- |'
for row in $rows; do "row_$row"; done
