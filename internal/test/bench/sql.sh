#!/usr/bin/env bash
# Times queries of DuckDB on a topic's files, and a count with --where, and prints a Markdown table.
#
# ROUNDS, LINES and KLOGFS are as for peers.sh, and PARTITIONS and BEFORE as for wide.sh. Each mount is new. An untimed round checks
# that klogfs and its peer give the same answer.
set -euo pipefail
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
command -v duckdb >/dev/null || die "duckdb is missing"
partitions=${PARTITIONS:-64} rows='cluster store again rows where'
# The name of the current result, and the klogfs that is measured.
name='' binary=''

declare -A titles=(
	[cluster]="DuckDB on \`decoded.jsonl\` of a cluster | franz-go piped into DuckDB"
	[store]="DuckDB on \`decoded.jsonl\` of a store | DuckDB on a plain file"
	[again]="the same query again in that mount | DuckDB on a plain file"
	[rows]="DuckDB on \`rows.jsonl\` of a store | DuckDB on a plain copy"
	[where]="\`klogfs cat -c --where\` on a store | DuckDB on a plain file"
)

query() { duckdb -csv -noheader -c "$1"; }
# sum_by_sku FILE [PREFIX]
sum_by_sku() { query "SELECT ${2:-}sku, sum(${2:-}qty) FROM read_json('$1') GROUP BY 1 ORDER BY 1"; }
sum_piped() { client orders consume "$lines" | sum_by_sku /dev/stdin; }

answer() { warmed "$name" "$@" >"$work/$name"; }
second_answer() {
	"$@" >/dev/null
	answer "$@"
}

# in_mount SOURCE COMMAND...
in_mount() {
	: >"$work/klogfs.log"
	"$binary" mount --read-only "$1" "$mnt" 2>"$work/klogfs.log" &
	daemon=$!
	wait_mounted "$mnt" "$daemon" "$work/klogfs.log"
	"${@:2}"
	awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$daemon/status" >>"$results/$name.peak"
	"$binary" umount "$mnt"
	wait "$daemon"
	daemon=''
}

klogfs_cluster() { in_mount "kafka://$addr" answer sum_by_sku "$mnt/topics/orders/decoded.jsonl"; }
klogfs_store() { in_mount "$data" answer sum_by_sku "$mnt/topics/orders/decoded.jsonl"; }
klogfs_again() { in_mount "$data" second_answer sum_by_sku "$mnt/topics/orders/decoded.jsonl"; }
klogfs_rows() { in_mount "$data" answer sum_by_sku "$mnt/topics/orders/rows.jsonl" value.; }
klogfs_where() { answer "$binary" cat -c --where '.value.qty > 7 and .value.price < 10' "$data" orders; }

peer_cluster() { answer sum_piped; }
peer_store() { answer sum_by_sku "$input"; }
peer_again() { peer_store; }
peer_rows() { answer sum_by_sku "$work/copy.jsonl" value.; }
peer_where() { answer query "SELECT count(*) FROM read_json('$input') WHERE qty > 7 AND price < 10"; }

run_now() { name=$row.klogfs binary=$klogfs "klogfs_$row"; }
run_before() { if [ -n "${BEFORE:-}" ]; then name=$row.before binary=$BEFORE "klogfs_$row"; fi; }
run_klogfs() { both run_now run_before; }
run_peer() { name=$row.peer "peer_$row"; }

fill() {
	"$klogfs" topic create "kafka://$addr" --topic orders --partitions "$partitions" >/dev/null
	fill_topic orders none keyed
	mkdir "$data"
	"$klogfs" topic create --log-dirs "$data" --topic orders --partitions "$partitions" >/dev/null
	dated keyed | as_json | "$klogfs" produce --quiet --json "$data" orders
	"$klogfs" cat --format rows "$data" orders >"$work/copy.jsonl"
}

print_row() {
	local column
	printf '| %s: %s ms |' "${titles[$row]}" "$(median "$row.peer")"
	for column in klogfs ${BEFORE:+before}; do
		awk -v ms="$(median "$row.$column")" -v peer="$(median "$row.peer")" 'BEGIN { printf " %d ms, %.2f ×", ms, peer / ms }'
		if [ -e "$results/$row.$column.peak" ]; then printf ', %s MiB' "$(median "$row.$column.peak")"; fi
		printf ' |'
	done
	echo
}

prepare
fill
for ((round = 0; round <= rounds; round++)); do
	for row in $rows; do
		both run_klogfs run_peer
		for column in klogfs ${BEFORE:+before}; do cmp "$work/$row.$column" "$work/$row.peer" || die "$row: the answers differ"; done
	done
	((round > 0)) || rm "$results"/*
done

echo "| work | peer | klogfs |${BEFORE:+ before |}"
echo "| --- | --- | --- |${BEFORE:+ --- |}"
for row in $rows; do print_row; done
