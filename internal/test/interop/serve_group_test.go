package interop

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/serve"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

// TestServedGroup lets two consumers share a topic that grows. One is killed, and then the server. Each record must arrive once.
func TestServedGroup(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "kcat")
	fixture.Long(t) // a session lasts at least six seconds
	const partitions = 4
	dir := t.TempDir()
	store := teststore.Open(t, dir, logstore.Options{})
	if err := store.CreateTopic("jobs", partitions, nil); err != nil {
		t.Fatal(err)
	}
	addr := kafkatest.ReserveAddr(t)
	e := newEndpointAt(t, addr, t.TempDir(), "--read-only", dir)
	var members []*process
	for range 2 {
		members = append(members, startProcess(t, "kcat", "-b", addr, "-G", "workers", "-u", "-E", "-X", "auto.offset.reset=earliest",
			"-X", "session.timeout.ms=6000", "-X", "heartbeat.interval.ms=200", "-X", "auto.commit.interval.ms=100", "jobs"))
	}
	e.awaitStatus(hasMembers(2))

	var want []string
	work := func(round int64) {
		for p := range partitions {
			want = append(want, fmt.Sprintf("round-%d-of-%d", round, p))
			teststore.Produce(t, teststore.Partition(t, store, fmt.Sprint("jobs-", p)), want[len(want)-1])
		}
		// kcat may commit a record before it has printed it.
		fixture.Eventually(t, func() bool { return members[0].stdout.Count("\n")+members[1].stdout.Count("\n") >= len(want) })
		retry(t, func(ctx context.Context) error {
			commits, err := e.admin.FetchOffsets(ctx, "workers")
			for p := range int32(partitions) {
				if c, _ := commits.Lookup("jobs", p); err == nil && c.At != round {
					err = fmt.Errorf("partition %d is at %d in round %d", p, c.At, round)
				}
			}
			return err
		})
	}
	work(1)
	members[0].end(syscall.SIGKILL)
	work(2)
	e.kill()
	e = newEndpointAt(t, addr, e.stateDir, "--read-only", dir)
	e.awaitStatus(hasMembers(1)) // it can't commit records that it gets before it has joined again
	work(3)
	members[1].end(syscall.SIGTERM)

	first := strings.Fields(members[0].stdout.String())
	got := slices.Sorted(slices.Values(append(strings.Fields(members[1].stdout.String()), first...)))
	if len(first) != partitions/2 || !slices.Equal(got, want) {
		t.Errorf("the killed member got %v, and both %v", first, got)
	}
}

func hasMembers(n int) func(serve.Status) bool {
	return func(st serve.Status) bool {
		return len(st.Groups) == 1 && st.Groups[0].Members == n && st.Groups[0].State == "Stable"
	}
}
