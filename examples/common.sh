# The examples source this file. It finds or builds klogfs ($klogfs), mounts a
# store ($work/data) on $mnt, and removes everything when the script exits. If $listen is set, the mount also
# accepts Kafka's clients there.

work=$(mktemp -d "${TMPDIR:-/tmp}/klogfs-example.XXXXXX")
mnt=$work/mnt
daemon='' follower=''
cleanup() {
	local status=$?
	trap '' INT TERM HUP
	trap - EXIT
	for pid in $follower $daemon; do
		kill "$pid" 2>/dev/null || true
		# wait would return at once if a second signal is pending.
		while kill -0 "$pid" 2>/dev/null; do sleep 0.02; done
	done
	if mountpoint -q "$mnt"; then
		echo "$mnt is still mounted, so $work was not removed" >&2
	else
		rm -rf "$work"
	fi
	exit "$status"
}
# A second signal, as from a terminal that closes, must not end the cleanup.
quit() { trap '' INT TERM HUP; exit "$1"; }
trap cleanup EXIT
trap 'quit 129' HUP
trap 'quit 130' INT
trap 'quit 143' TERM

klogfs=$(command -v klogfs || true)
if [ -z "$klogfs" ]; then
	klogfs=$work/klogfs
	(cd "$(dirname "$0")/.." && CGO_ENABLED=0 go build -trimpath -o "$klogfs" .)
fi

mkdir "$mnt"
# With job control the daemon gets its own process group. So Ctrl-C reaches only
# the script, which then stops the daemon.
set -m
"$klogfs" mount --create --log-level warn ${listen:+--listen "$listen"} "$work/data" "$mnt" 2>"$work/log" &
daemon=$!
set +m
until mountpoint -q "$mnt"; do
	kill -0 "$daemon" 2>/dev/null || { cat "$work/log" >&2; exit 1; }
	sleep 0.05
done
