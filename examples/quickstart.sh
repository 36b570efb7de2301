#!/usr/bin/env bash
# A first look at klogfs: create a topic, write records, read them.
#
#   examples/quickstart.sh           runs the commands and cleans up
#   examples/quickstart.sh --stay    keeps the mount until Ctrl-C, so that you can try more
set -euo pipefail

listen=127.0.0.1:0 # a free port
. "$(dirname "$0")/common.sh"

# --- the example -------------------------------------------------------------
PATH=$(dirname "$klogfs"):$PATH
run() { echo "\$ $*"; (cd "$mnt" && bash -c "$*"); echo; }

echo "The store $work/data is mounted on $mnt."
echo

echo "# Create a topic by creating its directory. It gets one partition, demo-0:"
run mkdir topics/demo
echo "# Write records. Each line becomes one:"
run 'echo "the first record" > demo-0/write'
run 'printf "record %d\n" 1 2 3 4 5 > demo-0/write'
echo "# Read all values, in order:"
run cat demo-0/values
echo "# Read one record by its offset: only its value, or everything as JSON:"
run cat demo-0/offset/2
run cat demo-0/offset/2.json
echo "# Find the newest record, and the first one of the last minute:"
run readlink demo-0/offset/latest
run readlink demo-0/time/-1m
echo "# Give a group's unread records to a command. They are committed if it succeeds:"
run klogfs consume --group counters . demo -- wc -l
echo "# Or set the group's next offset yourself. Reading a file never commits:"
run 'echo 5 > groups/counters/demo-0/offset'
run cat groups/counters/demo-0/unread
echo "# See the files that a Kafka broker would have on its disk:"
run ls -l raw/demo-0/

address=$(sed -n 's/.*"address": "\(.*\)".*/\1/p' "$mnt/status.json")
echo "# Kafka's clients can use the same store, on $address:"
produce="echo 'from kcat' | kcat -b $address -t demo -P && tail -n 1 demo-0/values"
if command -v kcat >/dev/null; then
	run "$produce"
else
	printf '# kcat is not installed, so this line is only shown:\n#   %s\n\n' "$produce"
fi

if [ "${1:-}" = --stay ]; then
	trap 'echo; echo "Unmounting and deleting the store."; quit 0' INT
	cat <<END
Try these commands in another terminal:

  cd $mnt
  cat README
  echo hello > demo-0/write
  grep -c record demo-0/values
  cat demo-0/offset/latest; echo
  cat demo-0/time/-1h..
  mkdir topics/orders && seq 100000 > orders-0/write && tail -n 1 orders-0/values
  kcat -b $address -t demo -C -e
  tail -f demo-0/values    # prints new records until Ctrl-C

Press Ctrl-C here to unmount and to delete the store.
END
	wait "$daemon" || true
fi
