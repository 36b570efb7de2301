#!/usr/bin/env bash
# Compares klogfs with franz-go on a topic with many partitions, over loopback and with a delay, and prints a Markdown table.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh, and TRIPS as for cluster.sh. BEFORE is the absolute path of another klogfs, which
# runs in each round, too. The key of a line is its customer, of which there are 100,000, and each has its own time. These variables
# choose the shape:
#
#   PARTITIONS=64
#   BROKERS=1        each partition has one replica
#   HOT_PERCENT=0    so many of the lines have the same key
#   CODEC=none
#   FILL=franz-go    what writes the topic, and so decides the sizes of its batches: franz-go or klogfs
#
# ROWS chooses some of the names below. An untimed round checks all results, and lets the brokers compile their code.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
export LC_ALL=C
partitions=${PARTITIONS:-64} brokers=${BROKERS:-1} hot_percent=${HOT_PERCENT:-0} codec=${CODEC:-none} fill=${FILL:-franz-go}
trips=${TRIPS:-0ms ${DELAY:-20ms}} rows=${ROWS:-cat json rows grep consume topic mount mirror files produce keyless write tsv jsonl restore disk}
delay=${trips##* } pattern=SKU-0042 keyed=$work/keyed
# The name of the current result, and the klogfs that is measured.
name='' binary=''

declare -A titles=(
	[cat]="\`klogfs cat\`"
	[json]="\`klogfs cat --json\`"
	[rows]="\`klogfs cat --format rows\`"
	[grep]="\`klogfs cat --grep\`"
	[consume]="\`klogfs consume\`"
	[topic]="\`cat topics/orders/values\`"
	[mount]="\`cat orders-*/values\`"
	[mirror]="\`mirror --once\`"
	[files]="copying and syncing the mirror's files"
	[produce]="\`klogfs produce -K\`"
	[keyless]="\`klogfs produce\`"
	[write]="\`cat > write\`"
	[tsv]="\`cat > write.tsv\`"
	[jsonl]="\`cat > write.jsonl\`"
	[restore]="\`restore\`"
	[disk]="\`klogfs cat\` of the disk"
)
for row in $rows; do
	[ -n "${titles[$row]:-}" ] || die "ROWS has the unknown row $row: use some of ${!titles[*]}"
done
for trip in $trips; do
	[ "$trip" = 0ms ] || [ "$trip" = "$delay" ] || die "TRIPS is '$trips': use 0ms, one delay, or both in this order"
done

# start_proxy LISTEN TARGET
start_proxy() {
	"$work/bin/delay" "$1" "$2" "$delay" &
	more_pids+=" $!"
}

# add_broker ID starts another broker of the cluster, with a proxy of its own.
add_broker() {
	local plain near far id properties=$work/server-$1.properties
	plain=127.0.0.1:$(free_port) near=127.0.0.1:$(free_port) far=127.0.0.1:$(free_port)
	id=$(sed -n 's/^cluster.id=//p' "$work/kafka/meta.properties")
	cat "$work/server.properties" - >"$properties" <<-END
		process.roles=broker
		node.id=$1
		listeners=PLAINTEXT://$plain,FAR://$near
		advertised.listeners=PLAINTEXT://$plain,FAR://$far
		log.dirs=$work/kafka-$1
		controlled.shutdown.enable=false
	END
	java_main kafka.tools.StorageTool format -t "$id" -c "$properties" >>"$work/broker.log" 2>&1 || die "$(tail -20 "$work/broker.log")"
	run_broker "$properties" &
	local pid=$!
	more_pids+=" $pid"
	start_proxy "$far" "$near"
	until kcat -L -m 2 -b "$direct" 2>/dev/null | grep "broker $1 at" >/dev/null; do
		kill -0 "$pid" 2>/dev/null || die "broker $1 exited: $(tail -20 "$work/broker.log")"
		sleep 0.2
	done
}

# create TOPIC returns when all partitions answer.
create() {
	local first=$((partitions < 5000 ? partitions : 5000)) # a controller refuses 10,000 at once
	"$klogfs" topic create "kafka://$direct" --topic "$1" --partitions "$first" --replication-factor 1 --timeout 10m >/dev/null
	((first == partitions)) || "$klogfs" topic alter "kafka://$direct" --topic "$1" --partitions "$partitions" --timeout 10m >/dev/null
	"$klogfs" cat --timeout 10m "kafka://$direct" "$1" >/dev/null || [ $? = 1 ] # it finds no records
}

delete() {
	"$klogfs" topic delete "kafka://$direct" --topic "$1" --timeout 10m >/dev/null
	while compgen -G "$work/kafka*/$1-*" >/dev/null; do sleep 0.1; done
}

# with_peak COMMAND... notes the peak memory of a command in KiB.
with_peak() { command time -a -o "$results/$name.peak" -f %M "$@" 2>"$work/errors" || die "$*: $(cat "$work/errors")"; }

# in_mount COMMAND... runs a command beside a new mount, which has nothing in its cache.
in_mount() {
	: >"$work/klogfs.log"
	"$binary" mount --write-behind --compression "$codec" "kafka://$addr" "$cluster" 2>"$work/klogfs.log" &
	daemon=$!
	wait_mounted "$cluster" "$daemon" "$work/klogfs.log"
	"$@"
	awk '/^VmHWM/ { print $2 }' "/proc/$daemon/status" >>"$results/$name.peak"
	"$binary" umount "$cluster"
	wait "$daemon"
	daemon=''
}

# check FILE COMMAND...: in the untimed round, the command must print the lines of a sorted file in any order.
check() {
	if ((round == 0)); then "${@:2}" | sort | cmp - "$work/$1" || die "$name: the records differ from the input"; fi
}

# reads FILE COMMAND... times a command that prints the lines of a sorted file.
reads() {
	check "$@"
	warmed "$name" "${@:2}" >/dev/null
}

# reads_json FILTER COMMAND... is like reads, for lines of JSON from which sed's filter makes the input.
reads_json() {
	check sorted filtered "$@"
	warmed "$name" "${@:2}" >/dev/null
}
filtered() { "${@:2}" | sed "$1"; }

# writes COMMAND... runs a command that writes the input to the new topic "new".
writes() {
	create new
	"$@"
	addr=$direct check sorted kcat_consume new
	delete new
}

franz_go() { with_peak "$work/bin/client" "$addr" "$@"; }
consume() { franz_go orders consume "$lines"; }
consume_matches() { consume | grep "$pattern" | cat; } # grep ends at the first match if it writes to /dev/null
consume_to_file() {
	consume >"$work/copy"
	sync "$work/copy"
}
cat_values() { cat "$cluster"/orders-*/values; }
as_new_group() { with_peak "$binary" consume --group "$SRANDOM" "kafka://$addr" orders -- cat; }
append() { cat "$1" >"$cluster/topics/new/$2"; }

copy_files() {
	mkdir "$work/copy"
	find "$work/backup" -mindepth 1 -maxdepth 1 -print0 | with_peak xargs -0 -P 4 -n 16 cp -r -t "$work/copy"
	find "$work/copy" -print0 | xargs -0 -P 32 -n 64 sync
}

# finish_copy keeps the files until the end. On ext4 without a journal, each new file would search past all that were just deleted.
finish_copy() {
	check sorted "$klogfs" cat "$work/copy" orders
	find "$work/copy" -name '*.log' -exec truncate -s 0 {} +
	mv "$work/copy" "$(mktemp -d "$work/copied.XXXXXX")"
}

klogfs_cat() { reads sorted with_peak "$binary" cat "kafka://$addr" orders; }
klogfs_json() { reads_json 's/.*"value":"//; s/","headers".*//; s/\\//g' with_peak "$binary" cat --json "kafka://$addr" orders; }
klogfs_rows() { reads_json 's/.*"value"://; s/,"headers".*//' with_peak "$binary" cat --format rows "kafka://$addr" orders; }
klogfs_grep() { reads matches with_peak "$binary" cat --grep "$pattern" "kafka://$addr" orders; }
klogfs_consume() { reads sorted as_new_group; }
klogfs_disk() { reads sorted with_peak "$binary" cat "$work/backup" orders; }
klogfs_topic() { in_mount reads sorted cat "$cluster/topics/orders/values"; }
klogfs_mount() { in_mount reads sorted cat_values; }
klogfs_produce() { writes warmed "$name" with_peak "$binary" produce -z "$codec" -K $'\t' "kafka://$addr" new "$keyed"; }
klogfs_keyless() { writes warmed "$name" with_peak "$binary" produce -z "$codec" "kafka://$addr" new "$input"; }
klogfs_write() { writes in_mount warmed "$name" append "$input" write; }
klogfs_tsv() { writes in_mount warmed "$name" append "$keyed" write.tsv; }
klogfs_jsonl() { writes in_mount warmed "$name" append "$work/json" write.jsonl; }
klogfs_restore() {
	writes warmed "$name" with_peak "$binary" restore --state-dir "$work/state" --rename orders=new "$work/backup" "kafka://$addr" >/dev/null
	rm -rf "$work/state"
}
klogfs_mirror() {
	warmed "$name" with_peak "$binary" mirror --once --topic orders "kafka://$addr" "$work/copy"
	finish_copy
}

# klogfs_files measures what the disk alone takes for a mirror. No klogfs runs, and each file and directory is synced once.
klogfs_files() {
	warmed "$name" copy_files
	finish_copy
}

run_peer() {
	name=$trip.$row.peer
	case $row in
	cat | json | rows | consume | topic | mount | disk) reads sorted consume ;;
	grep) reads matches consume_matches ;;
	keyless | write) writes warmed "$name" franz_go new produce "$codec" <"$input" ;;
	produce | tsv | jsonl | restore) writes warmed "$name" franz_go new keyed "$codec" <"$keyed" ;;
	mirror | files)
		warmed "$name" consume_to_file
		rm "$work/copy"
		;;
	esac
}

run_now() { name=$trip.$row.klogfs binary=$klogfs "klogfs_$row"; }
run_before() { if [ -n "${BEFORE:-}" ]; then name=$trip.$row.before binary=$BEFORE "klogfs_$row"; fi; }
run_klogfs() { both run_now run_before; }

# each_row FUNCTION TRIP... calls a function for all rows and round trips. A disk is read once, beside a peer without a delay.
each_row() {
	for trip in "${@:2}"; do
		for row in $rows; do
			addr=$far
			if [ "$trip" = 0ms ] || [ "$row" = disk ]; then addr=$direct; fi
			if [ "$row" != disk ] || [ "$trip" = "$2" ]; then "$1"; fi
		done
	done
}

measure() { both run_klogfs run_peer; }

print_row() {
	local column shown=${trip%ms}
	[ "$row" != disk ] || shown=0
	printf '| %s ms | %s |' "$shown" "${titles[$row]}"
	for column in peer klogfs ${BEFORE:+before}; do
		awk -v column="$column" -v ms="$(median "$trip.$row.$column")" -v peer="$(median "$trip.$row.peer")" \
			-v kib="$(median "$trip.$row.$column.peak")" \
			'BEGIN { printf " %d ms, %s%d MiB |", ms, column == "peer" ? "" : sprintf("%.2f ×, ", peer / ms), kib / 1024 }'
	done
	echo
}

fill() {
	dated keyed | awk -F '\t' -v OFS='\t' -v hot="$hot_percent" 'NR % 100 < hot { $2 = "hot" } 1' >"$work/dated"
	cut -f 2- "$work/dated" >"$keyed"
	as_json <"$work/dated" >"$work/json"
	sort "$input" >"$work/sorted"
	grep "$pattern" "$work/sorted" >"$work/matches" || die "no line has $pattern: raise LINES"
	create orders
	case $fill in
	franz-go) "$work/bin/client" "$direct" orders fill "$codec" <"$work/dated" ;;
	klogfs) "$klogfs" produce --quiet --json -z "$codec" "kafka://$direct" orders "$work/json" ;;
	*) die "FILL is '$fill': use franz-go or klogfs" ;;
	esac
	name=fill with_peak "$klogfs" mirror --once --topic orders "kafka://$direct" "$work/backup"
}

prepare
direct=$addr
go build -o "$work/bin/" ./internal/test/bench/delay
start_proxy "$far" "$near"
for ((id = 2; id <= brokers; id++)); do add_broker $id; done
fill
round=0
each_row measure 0ms
rm "$results"/*
read -ra all_trips <<<"$trips"
for ((round = 1; round <= rounds; round++)); do
	say "round $round"
	each_row measure "${all_trips[@]}"
done

echo "$partitions partitions on $brokers broker(s), $hot_percent % with one key, codec $codec, written by $fill"
echo
echo "| round trip | work | franz-go | klogfs |${BEFORE:+ before |}"
echo "| --- | --- | --- | --- |${BEFORE:+ --- |}"
each_row print_row "${all_trips[@]}"
