package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

func newFilledBackupSite(t *testing.T) *backupSite {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(fillOld + "mirror --once $OLD $B")
	return s
}

// failKeys gives a fault to the downloads of the keys with a prefix.
func (s *backupSite) failKeys(prefix string, fault s3test.Fault) {
	s.SetHook(func(r s3test.Request) s3test.Fault {
		if r.Kind == s3test.Get && strings.HasPrefix(r.Key, prefix) {
			return fault
		}
		return s3test.Fault{}
	})
}

// Each reader says that it waits for a throttled bucket, and then goes on. After --timeout it fails, and reports no damage.
func TestReadersWaitForBucket(t *testing.T) {
	s := newFilledBackupSite(t)
	s.serve("NEW", "--create target")
	s.failKeys("prod/data/", s3test.Fault{Status: http.StatusBadRequest, Code: "ThrottlingException"})
	defer s.SetHook(nil) // so that the commands end if the test fails
	var outputs []*fixture.Buffer
	for _, command := range []string{"check $B", "restore $B new", "restore $B $NEW", "cat -c $B big", "groups --list $B", "top -n 1 $B"} {
		// top shows problems, and goes on. A cluster could miss so short a timeout first.
		if !strings.HasPrefix(command, "top") && !strings.HasSuffix(command, "$NEW") {
			if out := s.must("! klogfs "+command+" --timeout 100ms", "bucket is unavailable"); strings.Contains(out, "damage") {
				t.Errorf("%s: %s", command, out)
			}
		}
		out, _ := s.start(fmt.Sprintf(`bash -c "klogfs %s --timeout 10m; echo exit code \$?"`, command))
		outputs = append(outputs, out)
	}
	for _, out := range outputs {
		fixture.Eventually(t, func() bool { return strings.Contains(out.String(), "waiting for the bucket") })
	}
	s.SetHook(nil)
	for _, out := range outputs {
		fixture.Eventually(t, func() bool { return strings.Contains(out.String(), "exit code") })
		if !strings.Contains(out.String(), "exit code 0") {
			t.Error(out)
		}
	}
}

// The metric follows an outage although nobody reads records.
func TestBucketReachableMetric(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	h := newHandMirror(t)
	h.add(h.addTopic("a", 1)[0], "x")
	h.commit()
	h.run(`klogfs mount --daemon --log-file log --timeout 1h $B m`)
	h.SetDown(true)
	h.run(`await 'grep -x "klogfs_bucket_reachable 0" m/metrics'`)
	h.SetDown(false)
	h.run(`await 'grep -x "klogfs_bucket_reachable 1" m/metrics'`)
}

// A mount ends although the reads of killed programs still wait for the bucket.
func TestUnmountEndsWaitForBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	h := newHandMirror(t)
	h.addLines(h.addTopic("a", 1)[0], 100)
	h.commit()
	h.run(`klogfs mount --daemon --log-file log --timeout 1h $B m; ls m/a-0`)
	h.SetDown(true)
	h.run(`cat m/a-0/follow & await 'grep "waiting for the bucket" log'
		kill $!; exits 143 wait $!
		klogfs umount m; await 'grep unmounted log'`)
}

// An archived object fails a check unless it is thawed, and is never skipped as damage. Its rule gets a warning.
func TestArchivedObjects(t *testing.T) {
	s := newFilledBackupSite(t)
	records, _ := s.dataObjects()
	s.Bucket.ListAs(records, "DEEP_ARCHIVE")
	s.must("klogfs check --quick $B", "while they are thawed")
	for _, prefix := range []string{records, "prod/data/", "prod/states/"} {
		s.failKeys(prefix, s3test.Fault{Status: http.StatusForbidden, Code: "InvalidObjectState"})
		for _, command := range []string{"check --quick $B", "check --json $B", "restore --on-corrupt skip $B new"} {
			s.exits(1, "klogfs "+command, "is archived: thaw")
		}
		s.exits(2, "klogfs cat -c --on-corrupt skip $B '*'", "is archived: thaw")
	}
	s.SetHook(func(r s3test.Request) s3test.Fault {
		if r.Kind != s3test.Lifecycle {
			return s3test.Fault{}
		}
		const rule = "<Rule><ID>tidy</ID><Status>Enabled</Status><Expiration><Days>9</Days></Expiration></Rule>"
		return s3test.Fault{Body: "<LifecycleConfiguration>" + rule + "</LifecycleConfiguration>"}
	})
	s.exits(3, "klogfs check --quick --quiet $B", "lifecycle rule.*tidy")
	s.must("klogfs check --quick --quiet --accept-loss $B", "lifecycle rule.*tidy")
	s.must("mirror --once --quiet $OLD $B", "lifecycle rule.*tidy")
}

// top says why partitions are offline, and doesn't take them for empty. A follower reports an outage once for all partitions.
func TestOutageIsReportedPlainly(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(`for t in a b c; do klogfs topic create $OLD --topic $t; seq 9000 | klogfs produce $OLD $t; done; mirror --once $OLD $B`)
	busy := s3test.Fault{Status: http.StatusServiceUnavailable}
	s.failKeys("prod/data/", busy)
	s.must("klogfs top -n 1 --interval 100ms --timeout 2s $B &> out; cat out; ! grep 1970- out", "is offline: .*bucket is unavailable")

	records, _ := s.dataObjects()
	s.failKeys(records, busy)
	out, _ := s.start("klogfs cat --follow --grep 9000 --printf 'end\\n' --timeout 2s $B a b c")
	fixture.Eventually(t, func() bool { return strings.Contains(out.String(), "waiting for it") })
	s.SetHook(nil)
	fixture.Eventually(t, func() bool { return strings.Count(out.String(), "end\n") == 3 })
	if strings.Count(out.String(), "waiting for it") != 1 {
		t.Error(out)
	}
}

// A copy in a directory takes the same flags as its bucket.
func TestCopyTakesTimeout(t *testing.T) {
	s := newFilledBackupSite(t)
	s.download("copy")
	s.must("klogfs check --timeout 1m copy; klogfs restore --timeout 1m copy new")
	s.exits(2, "klogfs check --timeout 1m new", "or a backup in a bucket")
	s.exits(2, "klogfs cat --timeout 1m new big", "or s3://")
}
