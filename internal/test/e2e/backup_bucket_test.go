package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// fillOld gives the old cluster a topic with about 8 MB of lines that compress badly, a small one, and a group.
const fillOld = `klogfs topic create $OLD --topic big; klogfs topic create $OLD --topic small
	head -c 6M /dev/urandom | base64 -w 200 > lines; klogfs produce $OLD big < lines; seq 10 | klogfs produce $OLD small
	klogfs groups $OLD --group g --topic small --reset-offsets --to-offset 4 --execute
	`

// TestBackupInBucket checks that check, serve and each kind of restore read a bucket, also an earlier state of it.
func TestBackupInBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(fillOld + `mirror --once $OLD $B; sleep 1.1; date +%FT%T.%3NZ -u > then; sleep 1.1
		seq 11 20 | klogfs produce $OLD small; mirror --once $OLD $B`)
	s.must("klogfs check --max-age 1h --against $OLD --all $B", "no damage\n", "the backup is good")
	s.must("klogfs check --json --max-age 1h $B/", `"good":true`)
	s.exits(4, "klogfs check --max-age 1s --as-of $(cat then) $B", "is old")
	s.exits(1, "KLOGFS_KEY_FILE= klogfs check $B", "no key is given: give --key-file")
	s.exits(2, "klogfs check $B old", "not buckets")
	s.exits(2, "klogfs check --as-of -1h old", "works only with s3://")

	s.ResetCounts()
	s.must("klogfs check --quick --max-age 1h $B", "but not the records", "the backup is good")
	if got := s.Counts().Downloaded; got > 600<<10 { // the groups' offsets share a block
		t.Errorf("the quick check has downloaded %d bytes", got)
	}

	s.ResetCounts()
	s.must("klogfs check --topic small $B", "only the topics that match small, and any logs of groups and metadata, with .* 2[0-9] records")
	if got := s.Counts().Downloaded; got > 600<<10 {
		t.Errorf("the check of a small topic has downloaded %d bytes", got)
	}
	s.must("klogfs check --topic small --max-age 1h --against $OLD $B", "the selected topics of the backup are good")
	s.must("klogfs restore --dry-run $B new; test ! -e new", "create topic big", "nothing was changed")

	s.must(`klogfs restore $B new; klogfs check new; klogfs check --quick new; klogfs cat new big | cmp - lines; klogfs cat new small | cmp - <(seq 20)
		test -z "$(find new -name log-summary)"; klogfs groups new --group g --describe`, `small +0 +4 +20`)
	s.must("klogfs restore --as-of $(cat then) --topic small $B past; klogfs cat past small | cmp - <(seq 10)")
	s.must("klogfs restore --until $(cat then) --topic small $B cut; klogfs cat cut small | cmp - <(seq 10)")
	s.must("klogfs restore --print-create $B", "--topic big --partitions 1")
	s.exits(1, "klogfs restore --key-file key --as-of $(cat then) --topic none $B x", `--log-dirs s3://\S+/prod --as-of \S+Z --key-file key lists`)

	s.serve("NEW", "--create target")
	s.must("klogfs restore --as-of $(cat then) $B $NEW; klogfs cat $NEW big | cmp - lines; klogfs cat $NEW small | cmp - <(seq 10)")
	s.must("klogfs restore --catch-up $B/ $NEW; klogfs cat $NEW small | cmp - <(seq 20); klogfs groups $NEW --group g --describe", `small +0 +4 +20`)

	s.serve("NOW", "$B")
	s.serve("THEN", "--as-of $(cat then) $B")
	s.must("klogfs cat $NOW big | cmp - lines; klogfs cat $THEN small | cmp - <(seq 10); seq 21 30 | klogfs produce $OLD small; mirror --once $OLD $B")
	s.eventually("klogfs cat $NOW small | cmp - <(seq 30)")
}

// TestIntoExistingFromBucket fills an empty topic, with a check before the copy and with one during it.
func TestIntoExistingFromBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(`klogfs topic create $OLD --topic t --config segment.bytes=1048576; mirror --once $OLD empty
		head -c 2M /dev/urandom | base64 -w 200 > lines; klogfs produce $OLD t < lines; mirror --once $OLD $B
		for cache in 1GB 1MB; do
			mkdir $cache; cp -r empty/t-0 $cache; printf "version=1\nnode.id=1\ncluster.id=AAAAAAAAAAAAAAAAAAAAAg\n" > $cache/meta.properties
			klogfs restore --into-existing --cache-size $cache $B $cache
			klogfs check $cache; klogfs cat $cache t | cmp - lines
		done`)
}

// TestResumeAsOf checks that a relative time doesn't take an unfinished restore to a later state.
func TestResumeAsOf(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must("klogfs topic create $OLD --topic t; seq 3000 | klogfs produce $OLD t; mirror --once $OLD $B; sleep 1.1")
	s.serve("NEW", "--create target")
	s.exits(2, "klogfs restore --into-existing --as-of -1ms $B broker", `depends on the clock .* give --as-of \S+Z`)
	out, stop := s.start("klogfs restore --as-of -1ms --rate 100 $B $NEW")
	s.eventually("test -d target/t-0")
	stop()
	exact := regexp.MustCompile(`--as-of \S+Z`).FindString(out.String())
	if exact == "" {
		t.Fatal(out)
	}
	s.must("echo later | klogfs produce $OLD t; mirror --once $OLD $B")
	s.exits(1, "klogfs restore --as-of -1ms $B $NEW", "has begun with "+exact)
	s.must("klogfs restore "+exact+" $B $NEW; klogfs cat $NEW t | cmp - <(seq 3000)", "going on with")
}

// TestSchemasFromBucket checks that the schemas of a backup are compared with the cluster's, and restored.
func TestSchemasFromBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(`klogfs topic create $OLD --topic _schemas --config cleanup.policy=compact; klogfs topic create $OLD --topic payments
		for t in _schemas payments; do klogfs produce --format jsonl $OLD $t < ` + shellWords([]string{examplesOfSchemas(t)}) + `/$t.jsonl; done
		mirror --once $OLD $B`)
	s.serve("NEW", "--create target")
	s.must("klogfs restore --topic payments $B without", "_schemas")
	s.must("klogfs topic create $NEW --topic _schemas --config cleanup.policy=compact")
	s.must("klogfs restore --dry-run --topic payments $B $NEW", "lacks the schemas for")
	s.must(`klogfs restore $B $NEW; klogfs restore $B new
		for t in _schemas payments; do for from in $NEW new; do cmp <(klogfs cat $OLD $t) <(klogfs cat $from $t); done; done
		klogfs cat $NEW payments`, "card expired")
}

func examplesOfSchemas(t *testing.T) string {
	dir, err := filepath.Abs("../../../examples/schemas")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestSetAsideInBucket checks that the printed command brings back what the cluster has deleted early.
func TestSetAsideInBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(`klogfs topic create $OLD --topic ledger; klogfs topic create $OLD --topic gone
		seq 10 | klogfs produce $OLD ledger; seq 5 | klogfs produce $OLD gone; mirror --once $OLD $B
		echo '{"version":1,"partitions":[{"topic":"ledger","partition":0,"offset":7}]}' | klogfs delete-records $OLD --offset-json-file -
		klogfs topic delete $OLD --topic gone; mirror --once $OLD $B`)
	const command = `klogfs restore s3://\S+-stray kafka://HOST:PORT --key-file key --append`
	s.must("klogfs restore --key-file key $B new", command)
	printed := regexp.MustCompile(command).FindString(s.must("klogfs check --key-file key $B", command))
	printed = "KLOGFS_KEY_FILE= " + strings.Replace(printed, "kafka://HOST:PORT", "$OLD", 1)
	s.must(printed + "; " + printed + "; klogfs cat $OLD ledger | cmp - <(seq 8 10; seq 7)")
	s.must("klogfs check " + regexp.MustCompile(`s3://\S+`).FindString(printed))
	s.must("klogfs restore --topic gone $B $OLD; klogfs cat $OLD gone | cmp - <(seq 5)", "topic gone was deleted: restoring the copy in s3://")
}

// TestDamagedBucket checks that a changed or missing object is damage, and costs only its own records.
func TestDamagedBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(fillOld + "mirror --once $OLD $B")
	s.serve("NEW", "--create target")
	key, _ := s.dataObjects()
	content := s.Bucket.Content(key)
	s.Bucket.Overwrite(key, fixture.Flip(len(content)/2)(content))
	s.exits(3, "klogfs check $B", `damage: s3://\S+/prod/big-0/0+\.log at position \d+: .*data/`)
	s.exits(3, "klogfs check --json --max-age 1h $B", `"logDir":"s3://.*"partition":"big-0".*"damage":true`, `"good":false`)
	for _, target := range []string{"new", "--cache-size 2MB new", "$NEW"} {
		s.exits(3, "klogfs restore $B "+target, "damage: s3://.*data/", "nothing was restored")
	}
	s.must("test ! -e new; klogfs restore --topic small $B small")
	s.exits(3, "klogfs restore --on-corrupt skip $B new", "everything else was restored")
	s.exits(3, "klogfs restore --on-corrupt skip $B $NEW", "everything else was restored")
	s.must(`klogfs check new; klogfs cat new big > got; klogfs cat $NEW big | cmp - got
		test $(wc -l < got) -gt $(($(wc -l < lines) / 2)); test $(tail -n 1 got) = $(tail -n 1 lines)
		test -z "$(comm -13 <(sort lines) <(sort got))"`)
	s.serve("SKIPPING", "--on-corrupt skip $B")
	s.must("klogfs cat --on-corrupt skip $B big | cmp - got; klogfs cat $SKIPPING big | cmp - got", "was changed.*: skipped")
	s.serve("SERVED", "$B")
	s.exits(2, "klogfs cat $SERVED big > /dev/null", "CORRUPT_MESSAGE")

	s.Bucket.Remove(key)
	s.exits(3, "klogfs check --quick $B", "damage: s3://.*missing")
	s.exits(3, "klogfs restore $B other", "missing")
	for _, key := range s.Bucket.Keys() {
		if strings.Contains(key, "/states/") {
			s.Bucket.Overwrite(key, fixture.Flip(len(s.Bucket.Content(key))-1)(s.Bucket.Content(key)))
		}
	}
	s.exits(3, "klogfs check --json $B", `"damage":true`)
	s.exits(3, "klogfs restore $B other", "nothing was restored")
}

// TestFailingBucket refuses each request of a command in turn. That must be no damage, and no result unless it is right.
func TestFailingBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(fillOld + "mirror --once $OLD $B")
	s.serve("NEW", "--create target")
	for _, command := range []string{"klogfs check $B", "klogfs check --max-age 1h $B", "klogfs restore $B new", "klogfs restore $B $NEW"} {
		var refused atomic.Bool
		for n := 1; ; n++ {
			refused.Store(false)
			s.ResetCounts()
			s.SetHook(func(r s3test.Request) s3test.Fault {
				if r.Number < n {
					return s3test.Fault{}
				}
				refused.Store(true)
				return s3test.Fault{Status: http.StatusForbidden, Code: "AccessDenied"}
			})
			out := s.must(command + ` && echo "exit 0" || echo "exit $?"`)
			if strings.HasSuffix(out, "exit 0") && !refused.Load() {
				break
			}
			if !strings.HasSuffix(out, "exit 1") || !strings.Contains(out, "denied") || strings.Contains(out, "damage:") {
				t.Fatalf("%s, refused from request %d on:\n%s", command, n, out)
			}
		}
	}
	s.must("klogfs cat new big | cmp - lines; klogfs cat $NEW big | cmp - lines")
}

// TestServeDuringOutage checks that clients get errors that they retry.
func TestServeDuringOutage(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(fillOld + "mirror --once $OLD $B")
	s.serve("SERVED", "$B")
	records, _ := s.dataObjects()
	var refusals atomic.Int64
	s.SetHook(func(r s3test.Request) s3test.Fault {
		if r.Key != records {
			return s3test.Fault{}
		}
		refusals.Add(1)
		return s3test.Fault{Status: http.StatusForbidden, Code: "AccessDenied"}
	})
	out, _ := s.start(`bash -c "klogfs cat --timeout 1h $SERVED big | cmp - lines && echo equal || echo differs"`)
	fixture.Eventually(t, func() bool { return refusals.Load() > 2 })
	s.SetHook(func(s3test.Request) s3test.Fault { return s3test.Fault{} })
	fixture.Eventually(t, func() bool { return regexp.MustCompile("equal|differs").MatchString(out.String()) })
	if !strings.HasSuffix(out.String(), "equal\n") {
		t.Error(out)
	}
}

// TestInterruptedWaitForBucket checks that Ctrl-C ends a command whose first or a later request hangs.
func TestInterruptedWaitForBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(fillOld + "mirror --once $OLD $B")
	records, _ := s.dataObjects()
	for _, command := range []string{"check $B", "restore $B new", "serve --listen 127.0.0.1:0 $B"} {
		for _, key := range []string{"", "prod/data/", records} {
			isServer := strings.HasPrefix(command, "serve")
			if isServer && key == records {
				continue // no client asks for them
			}
			var hangs atomic.Bool
			s.SetHook(func(r s3test.Request) s3test.Fault {
				hang := strings.HasPrefix(r.Key, key)
				hangs.CompareAndSwap(false, hang)
				return s3test.Fault{Hang: hang}
			})
			out, stop := s.start("klogfs " + command)
			fixture.Eventually(t, hangs.Load)
			if code := stop(); code < 0 || (code == 0) != isServer || strings.Contains(out.String(), "damage") {
				t.Errorf("%s, waiting for %q: exit code %d:\n%s", command, key, code, out)
			}
		}
	}
	s.must("test ! -e new")
}

// TestRestoreDownloadsOnce counts the bytes and requests for many small partitions, and large ones that don't fit into the memory.
func TestRestoreDownloadsOnce(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	partitions, megabytes := 500, 30
	s.must(fmt.Sprintf(`klogfs topic create $OLD --topic many --partitions %d; klogfs topic create $OLD --topic big --partitions 2 --config segment.bytes=5000000
		for p in 0 1; do head -c %dM /dev/urandom | base64 -w 200 | klogfs produce -p $p $OLD big; done
		for round in 1 2; do
			head -c %[1]d0K /dev/urandom | base64 -w 200 | sed 's/.*/{"key":"&","value":"v"}/' | klogfs produce --format jsonl $OLD many
			mirror --once $OLD $B
		done`, partitions, megabytes))
	s.serve("NEW", "--create target")
	_, stored := s.dataObjects()
	// With the smaller cache, the batches are verified during the copy.
	for _, command := range []string{"check $B", "restore $B a b c", fmt.Sprintf("restore --cache-size %dMiB $B d", megabytes), "restore $B $NEW"} {
		s.ResetCounts()
		s.must("klogfs " + command)
		got := s.Counts()
		t.Logf("%s: %d requests, %d of %d bytes", command, got.Requests, got.Downloaded, stored)
		if got.Downloaded > stored+stored/100 || int64(got.Requests) > 20+stored/(128<<10) {
			t.Errorf("%s: %d requests for %d bytes, but the bucket has %d", command, got.Requests, got.Downloaded, stored)
		}
	}
	s.must(`all() { klogfs cat --printf '%t %p %o %k %s\n' $1 '*'; }; cmp <(all $OLD) <(all d); diff -r a/big-0 d/big-0; klogfs check d`, "no damage")
}

// TestMoveThroughBucket moves to another cluster while the mirror runs. --final must see the states after its own.
func TestMoveThroughBucket(t *testing.T) {
	fixture.Long(t) // an idle mirror commits seldom
	t.Parallel()
	s := newBackupSite(t)
	s.must("klogfs topic create $OLD --topic t; klogfs topic create $OLD --topic other; seq 10 | klogfs produce $OLD t")
	s.serve("NEW", "--create target")
	s.startMirror()
	s.start(`bash -c 'trap exit INT; while echo x | klogfs produce $0 other; do sleep 0.3; done' $OLD`)
	s.must("klogfs restore $B new; klogfs check --against $OLD $B; klogfs restore --topic t $B $NEW; klogfs restore --topic other $B $NEW")
	s.must("seq 11 20 | klogfs produce $OLD t; klogfs restore --catch-up --final --topic t $B $NEW; klogfs cat $NEW t | cmp - <(seq 20)", "the move is exact")
	s.exits(1, "klogfs restore --catch-up --final --topic other $B $NEW", "still gets records in other-0")
}

// TestEarlyDeletionThroughBucket checks that a state of a bucket tells a move about deletions and members.
func TestEarlyDeletionThroughBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.serve("NEW", "--create --allow-delete target")
	s.must("klogfs topic create $OLD --topic t; seq 10 | klogfs produce $OLD t")
	s.must("mirror --once --topic t $OLD $B; klogfs restore --hold-back $B $NEW")
	seeds := kgo.SeedBrokers(s.must("echo ${OLD#kafka://}"))
	member, err := kgo.NewClient(seeds, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	if err := member.PollFetches(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	s.must("klogfs delete-records $OLD --topic t --until now; mirror --once --topic t $OLD $B")
	s.exits(1, "klogfs restore --catch-up --final $B $NEW", "the target still has 10 records", "have members in the old cluster: g")
}

// TestWholeTransactionsFromBucket checks that a restore waits for newer states of a running mirror, and then reads the newest.
func TestWholeTransactionsFromBucket(t *testing.T) {
	fixture.Long(t) // an idle mirror commits seldom
	t.Parallel()
	s := newBackupSite(t)
	s.must("klogfs topic create $OLD --topic t; klogfs topic create $OLD --topic other")
	client, err := kgo.NewClient(kgo.SeedBrokers(s.must("echo ${OLD#kafka://}")), kgo.TransactionalID("writer"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	commit := func(value string) {
		err := client.BeginTransaction()
		err = errors.Join(err, client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr())
		if err := errors.Join(err, client.EndTransaction(t.Context(), kgo.TryCommit)); err != nil {
			t.Fatal(err)
		}
	}
	commit("1")
	s.startMirror()
	s.start(`bash -c 'trap exit INT; while echo x | klogfs produce $0 other; do sleep 0.3; done' $OLD`)
	commit("2")
	out := s.must("klogfs restore $B new; klogfs cat --isolation read_committed new t | cmp - <(seq 2)", "so that transactions are whole")
	if strings.Contains(out, "doesn't catch up") {
		t.Error(out)
	}
}
