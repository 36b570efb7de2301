#!/usr/bin/env bash
# Compares reading and writing a cluster with franz-go and kcat, over loopback and with a delay, and prints Markdown tables.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh. DELAY=20ms is the round trip of the slower network. Each result is the
# median of all rounds. In each round, klogfs and its peers run one after the other, in an order that changes.
#
# By default, a proxy adds the delay, so the TCP window limits nothing. With NETWORK=packets, the broker and the clients are in two
# new network namespaces, and each IP packet between them is delayed. That needs root. Its defaults are fewer lines and rows.
# The broker's socket buffers then limit each connection. SOCKET_BUFFER sets their size in bytes, and -1 leaves it to the kernel.
#
# These variables choose a part. franz-go always runs.
#
#   TRIPS='0ms 20ms'          without the delay, with it, or both; overrides DELAY
#   CODECS='none lz4 zstd'
#   WORK='read write small'   small is head, and writes of 4 KiB
#   CLIENTS='kcat mount cat behind produce through'    the columns
set -euo pipefail
network=${NETWORK:-proxy}
if [ "$network" = packets ]; then
	: "${LINES:=200000}" "${ROUNDS:=3}" "${TRIPS:=${DELAY:-20ms}}" "${CODECS:=none zstd}" "${WORK:=read write}"
	: "${CLIENTS:=kcat_read mount_read cat behind produce}"
fi
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
trips=${TRIPS:-0ms ${DELAY:-20ms}} codecs=${CODECS:-none lz4 zstd}
kinds=${WORK:-read write small} clients=${CLIENTS:-kcat mount cat behind produce through}
delay=${trips##* }

has() { [[ " $1 " = *" $2 "* ]]; }
has 'proxy packets' "$network" || die "NETWORK is $network: use proxy or packets"
for trip in $trips; do
	has "0ms $delay" "$trip" || die "TRIPS is '$trips': use 0ms, one delay, or both in this order"
done

# chosen CLIENT WORK: CLIENTS has a name for both reading and writing, or one such as kcat_read.
chosen() { has "$clients" "$1" || has "$clients" "$1_$2"; }

# Runs the script again in a network namespace of its own, which ends with it. Nothing can be downloaded there.
isolate() {
	fetch_kafka
	(cd "$repo" && go list -deps . ./internal/test/bench/{client,delay} >/dev/null)
	rm -rf "$work"
	KLOGFS_BENCH_ISOLATED=$$ exec unshare --net "$0"
}

# Creates the clients' namespace, which lives as long as the process $holder, and joins it to the script's.
join_namespaces() {
	local device='mtu 9000 txqueuelen 10000 up' client_host=192.0.2.2
	near_host=192.0.2.1
	"$work/bin/delay" tun:to-clients tun:to-broker "$delay" &
	delay_pid=$!
	unshare --net sleep infinity &
	holder=$! distant=/proc/$!/ns/net
	until ip link show dev to-broker >/dev/null 2>&1 && ! [ "$distant" -ef /proc/$$/ns/net ]; do
		for pid in $delay_pid $holder; do kill -0 "$pid" || die "can't create the network"; done
		sleep 0.05
	done
	ip -batch - <<-END
		link set dev lo up
		link set dev to-broker netns $holder
		address add $near_host peer $client_host dev to-clients
		link set dev to-clients $device
	END
	nsenter "--net=$distant" ip -batch - <<-END
		address add $client_host peer $near_host dev to-broker
		link set dev to-broker $device
	END
}

# on_cluster NAME FLAG COMMAND...: times a command in a new mount, which has nothing in its cache. FLAG may be empty.
on_cluster() {
	: >"$work/klogfs.log"
	${namespace:+nsenter "--net=$namespace"} \
		"$klogfs" mount --compression "$codec" ${2:+"$2"} "kafka://$addr" "$cluster" 2>"$work/klogfs.log" &
	daemon=$!
	wait_mounted "$cluster" "$daemon" "$work/klogfs.log"
	warmed "$1" "${@:3}"
	peak "$daemon" | cut -d' ' -f1 >>"$results/peak"
	"$klogfs" umount "$cluster"
	wait "$daemon"
	daemon=''
}

# into_topic COMMAND...: runs a command that writes the input to the new topic "new". The first round checks the result.
into_topic() {
	"$klogfs" topic create "kafka://$direct" --topic new >/dev/null
	"$@"
	if [ "$round" = 1 ]; then addr=$direct namespace='' kcat_consume new | cmp - "$input" || die "$*: the records differ from the input"; fi
	"$klogfs" topic delete "kafka://$direct" --topic new >/dev/null
}

as_client() { ${namespace:+nsenter "--net=$namespace"} "$@"; }
append() { "$@" "$input" >"$cluster/new-0/write"; }
small_writes() { dd bs=4096 status=none "if=$1"; }
client_produce() { client new produce "$codec" <"$input"; }
look() { head -n 1 "$cluster/$codec-0/values"; }
look_again() {
	timed "$row.first" look
	look
	timed "$row.again" look
}

read_klogfs() {
	if chosen mount read; then on_cluster "$row.mount_read" '' cat "$cluster/$codec-0/values"; fi
	if chosen cat read; then warmed "$row.cat_read" as_client "$klogfs" cat "kafka://$addr" "$codec"; fi
}
read_peers() {
	if chosen kcat read; then warmed "$row.kcat_read" kcat_consume "$codec"; fi
	warmed "$row.client_read" client "$codec" consume "$lines"
}
write_klogfs() {
	if chosen mount write; then into_topic on_cluster "$row.mount_write" '' append cat; fi
	if chosen behind write; then into_topic on_cluster "$row.behind_write" --write-behind append cat; fi
	if chosen through write; then into_topic on_cluster "$row.through_write" '' "$klogfs" produce -z "$codec" "$cluster" new "$input"; fi
	if chosen produce write; then
		into_topic warmed "$row.produce_write" as_client "$klogfs" produce -z "$codec" "kafka://$addr" new "$input"
	fi
}
write_peers() {
	if chosen kcat write; then into_topic warmed "$row.kcat_write" as_client kcat -P -b "$addr" -t new -p 0 -z "$codec" -l "$input"; fi
	into_topic warmed "$row.client_write" client_produce
}

measure_small() {
	row=$1 codec=${codecs%% *}
	on_cluster look '' look_again >/dev/null
	into_topic on_cluster "$row.awk_behind" --write-behind append awk 1
	into_topic on_cluster "$row.dd_behind" --write-behind append small_writes
	if [ "$1" = 0ms ]; then into_topic on_cluster "$row.awk" '' append awk 1; fi # with a delay, it would take a quarter of an hour
}

measure() {
	for codec in $codecs; do
		row=$1.$codec
		if has "$kinds" read; then both read_klogfs read_peers >/dev/null; fi
		if has "$kinds" write; then both write_klogfs write_peers; fi
	done
	if has "$kinds" small; then measure_small "$1"; fi
}

# Creates a topic for each codec, and checks that klogfs reads it right.
fill() {
	for codec in $codecs; do
		"$klogfs" topic create "kafka://$addr" --topic "$codec" >/dev/null
		fill_topic "$codec" "$codec"
		on_cluster check '' cmp "$input" "$cluster/$codec-0/values"
		"$klogfs" cat "kafka://$addr" "$codec" | cmp - "$input" || die "klogfs cat: the records differ from the input"
	done
}

# table WORK NAME=TITLE...: prints the rows for reading or writing. A ratio says how many times as fast klogfs is as franz-go.
table() {
	local column names=() titles='| round trip | codec |' line='| --- | --- |'
	for column in "${@:2}"; do
		if [ "${column%=*}" = client ] || chosen "${column%=*}" "$1"; then
			names+=("${column%=*}")
			titles+=" ${column#*=} |" line+=' --- |'
		fi
	done
	printf '%s\n' "$titles" "$line"
	for trip in $trips; do
		for codec in $codecs; do
			printf '| %s | %s |' "${trip%ms} ms" "$codec"
			for column in "${names[@]}"; do cell "$trip.$codec" "$column" "$1"; done
			echo
		done
	done
	echo
}

# cell ROW CLIENT WORK
cell() {
	if has 'kcat client' "$2"; then
		printf ' %s ms |' "$(median "$1.$2_$3")"
	else
		awk -v k="$(median "$1.$2_$3")" -v p="$(median "$1.client_$3")" 'BEGIN { printf " %d ms, %.1f × |", k, p / k }'
	fi
}

print_small() {
	if has "$trips" 0ms; then echo "awk 1 > write: $(median 0ms.awk) ms"; fi
	for trip in $trips; do
		echo "$trip: with --write-behind, awk 1: $(median "$trip.awk_behind") ms, dd bs=4096: $(median "$trip.dd_behind") ms;" \
			"head -n 1 in a new mount: $(median "$trip.first") ms, again: $(median "$trip.again") ms"
	done
}

if [ "$network" = packets ] && [ "${KLOGFS_BENCH_ISOLATED:-}" != $$ ]; then isolate; fi
(cd "$repo" && go build -o "$work/bin/" ./internal/test/bench/delay)
distant=''
if [ "$network" = packets ]; then join_namespaces; fi
prepare
direct=$addr
if [ "$network" = proxy ]; then
	"$work/bin/delay" "$far" "$near" "$delay" &
	delay_pid=$!
fi
fill
for ((round = 1; round <= rounds; round++)); do
	say "round $round"
	for trip in $trips; do
		if [ "$trip" = 0ms ]; then addr=$direct measure 0ms; else addr=$far namespace=$distant measure "$trip"; fi
	done
done

if has "$kinds" read; then table read kcat=kcat client=franz-go "mount=\`cat values\`" "cat=\`klogfs cat\`"; fi
if has "$kinds" write; then
	table write kcat=kcat client=franz-go "mount=\`cat > write\`" "behind=with \`--write-behind\`" "produce=\`klogfs produce\`" \
		'through=through the mount'
fi
if has "$kinds" small; then print_small; fi
echo "peak memory of a mount: $(sort -n "$results/peak" | tail -n 1) MiB"
