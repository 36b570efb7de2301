package e2e

import (
	"testing"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// lostCluster kills the cluster during a transaction in 14 partitions, while a mirror writes to $backup. The first transaction has
// 900 records.
const lostCluster = `
await() { for _ in $(seq 1200); do "$@" && return; sleep 0.1; done; return 1; }
has() { [ "$(klogfs cat --isolation read_uncommitted --count "$backup" sales)" -gt "$1" ]; }
produce() { exec kcat -q -b broker:9092 -P -K : -t sales -X "transactional.id=$1" 2> /dev/null; }
klogfs topic create cluster --topic sales --partitions 14 > /dev/null
seq 900 | sed 's/.*/&:&/' | produce first
klogfs mirror kafka://broker:9092 "$backup" 2> mirror.log & mirror=$!
await grep -q 'caught up' mirror.log
sleep 4 # so that --until is after the first transaction
mkfifo input
produce second < input & producer=$!
exec 7> input
seq 5000 | sed 's/.*/&:&/' >&7
await has 4000
kill -9 $producer $(jq .pid cluster/status.json)
exec 7>&-
klogfs umount cluster
is_noticed() { klogfs check --quick "$backup" 2>&1 | grep -q unreachable; }
await is_noticed
await grep -q unreachable mirror.log
`

// TestLostCluster checks all that klogfs prints on the day that a cluster is lost.
func TestLostCluster(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "bash", "kcat", "jq", "script")
	const (
		outage = "the cluster has been unreachable since 20…, and the backup is complete up to 20… (…)\n"
		times  = "klogfs: the newest record is from 20…\nklogfs: " + outage
		aborts = "klogfs: left out the uncommitted records of open transactions in 14 partitions\n"
		torn   = "klogfs: warning: a transaction … some partitions only\n"
		choose = "klogfs: a transaction … some partitions only; nothing was restored: give --accept-loss …, or … --until 20…\n"
		backUp = "klogfs: back up the new cluster to a new directory or prefix: klogfs mirror kafka://… NEW_BACKUP\n"
	)
	for name, backup := range map[string]string{"directory": "backup", "bucket": "s3://backups/prod"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shell, _ := newBucketShell(t, s3test.Start(t))
			shell.MustRun(t,
				console.Example{Command: "backup=" + backup + lostCluster},
				console.Example{
					Command: `klogfs restore --dry-run "$backup" disk 2>&1 > /dev/null | tee plan`,
					Want:    choose,
				},
				console.Example{Command: `klogfs restore "$backup" disk 2>&1 || ls | grep -c disk || true`, Want: choose + "0\n"},
				console.Example{
					Command: `script -qec "klogfs restore --accept-loss $backup disk" /dev/null < /dev/null | tr -d '\r' | grep -v 'belong to root'`,
					Want: "…" + torn + "…klogfs: restored 2 topics, …\n" + times + aborts + "klogfs: next steps:\nklogfs: cluster …\n  node.id=1 …\n" +
						"klogfs: retention is off; … run: sh disk/enable-retention.sh …\n" + backUp,
				},
				console.Example{Command: `klogfs restore --until "$(sed -n 's/.* --until //p' plan)" "$backup" whole > script 2> messages`},
				console.Example{Command: "cmp script whole/enable-retention.sh && ! grep 'some partitions only' messages"},
				console.Example{Command: "klogfs cat --count whole sales", Want: "900\n"},
				console.Example{
					Command: `klogfs serve --temporary -- sh -c 'for flag in --dry-run "" --accept-loss; do
						klogfs restore $flag "$0" kafka://$KAFKA_BOOTSTRAP_SERVERS 2>&1 > /dev/null; done' "$backup"`,
					Want: choose + choose + torn + "…\nklogfs: restored 2 topics, … 902 records, …\n" + times + aborts + "…\n" + backUp,
				},
				console.Example{Command: "kill $mirror && wait $mirror && grep -c 'sales-' mirror.log || true", Want: "0\n"},
				console.Example{
					Command: `klogfs check --max-age 1h "$backup" 2> messages || echo $?; tail -n 1 messages`,
					Want:    "the cluster … unreachable …, and the backup is complete up to 20…\n4\nklogfs: the backup has no damage, but ends where its cluster became unreachable\n",
				},
			)
		})
	}
}
