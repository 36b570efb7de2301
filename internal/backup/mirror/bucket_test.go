package mirror

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/aside"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/spool"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// busyCluster has transactions, compaction and groups. step adds some of each.
func (w *bucketWorld) busyCluster() (step func()) {
	w.createGroupsTopic()
	plain := w.createWide("plain", 3, "segment.bytes", "3000")
	table := w.create("table", "cleanup.policy", "compact", "segment.bytes", "1000")
	txn := w.create("txn")
	producer := int64(0)
	return func() {
		producer++
		for _, l := range plain {
			w.fill(l, 5, 400, 0)
		}
		w.fill(table, 12, 100, 3)
		w.begin(txn, producer)
		w.end(txn, producer, []batch.ControlType{batch.ControlCommit, batch.ControlAbort}[producer%2])
		w.commit("first", "plain", plain[0].end)
		w.commit("second", "table", table.end)
	}
}

// TestKilledAtEachRequest: wherever a mirror dies, each state is whole, and a new machine completes the backup. The runs
// make a first copy, and then continue it with the cleaner, a purge and a deleted topic.
func TestKilledAtEachRequest(t *testing.T) {
	for number, survived := 1, false; !survived && !t.Failed(); number += fixture.Size(3, 1) {
		simulateBucket(t, func(w *bucketWorld) {
			step := w.busyCluster()
			w.produce(w.create("doomed"), "x y")
			w.opts.Rate = 1200
			w.opts.Timeout = 5 * time.Second
			var killed atomic.Bool
			for round := range 2 {
				step()
				if round == 1 {
					delete(w.topics, "doomed")
					w.topics["plain"].logs[1].start = 2
				}
				w.hook = killAt(number, &killed)
				w.once()
				w.checkStates()
				w.hook = nil
				w.must(w.once())
				w.checkStates()
				w.checkComplete()
			}
			w.readNewest(func(s *state) {
				entries, err := aside.List(s.disk, s.disk.Dir())
				if err != nil || len(entries) != 2 || entries[0].Offsets != 2 || entries[1].Offsets != 2 {
					t.Errorf("set aside: %v, %v", entries, err)
				}
			})
			survived = !killed.Load()
			if t.Failed() {
				t.Logf("killed at request %d", number)
			}
		})
	}
}

// TestLostAnswers: a mirror doesn't take its own objects for those of another writer.
func TestLostAnswers(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		step := w.busyCluster()
		var losing atomic.Bool
		var puts atomic.Int64
		w.hook = func(_ context.Context, r s3test.Request, do func() error) error {
			err := do()
			if losing.Load() && r.Kind == s3test.Put && puts.Add(1)%2 == 1 {
				return objects.ErrUnavailable
			}
			return err
		}
		w.start()
		losing.Store(true)
		for range 3 {
			w.do(step)
		}
		w.must(w.stop())
		w.checkStates()
		w.checkComplete()
	})
}

// TestLargerThanSpool: a first copy uploads each byte once, and the next run downloads no logs.
func TestLargerThanSpool(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.fillsFetches = true
		partitions := fixture.Size(200, 1000)
		logs := w.createWide("plain", partitions*9/10, "segment.bytes", "1000000")
		compacted := w.createWide("table", partitions/10, "cleanup.policy", "compact", "segment.bytes", "8000")
		for _, l := range logs {
			w.fill(l, 24, 900, 0)
		}
		for _, l := range compacted {
			w.fill(l, 24, 900, 2)
		}
		size := int64(partitions * 24 * len(logs[0].batches[0].raw))
		w.spool.Limit = size / 20
		var peak atomic.Int64
		var running atomic.Pointer[Mirror]
		w.hook = func(_ context.Context, _ s3test.Request, do func() error) error {
			if m := running.Load(); m != nil {
				peak.Store(max(peak.Load(), m.bucket.spool.Status().Used))
			}
			return do()
		}
		w.opts.Once = true
		w.start()
		running.Store(w.m)
		w.must(w.wait())
		if got := w.client.Counts(); got.Uploaded > size*11/10 || got.Downloaded > size/100 || peak.Load() > w.spool.Limit || peak.Load() == 0 {
			t.Errorf("a first copy of %d bytes: %+v, and %d bytes in the spool", size, got, peak.Load())
		}
		running.Store(nil)

		w.must(w.once()) // with the cleaner
		if got := w.client.Counts(); got.Uploaded > size/10 {
			t.Errorf("the second run: %+v", got)
		}
		w.readNewest(func(s *state) {
			p, err := s.Partition(naming.TopicPartition{Topic: "table"})
			if w.must(err); p.Bytes() > size/int64(partitions)/2 {
				t.Errorf("table-0 wasn't compacted: it has %d bytes", p.Bytes())
			}
		})
		w.fill(logs[0], 1, 900, 0)
		w.must(w.once())
		if got := w.client.Counts(); got.Downloaded > size/10 || got.Requests > 40 {
			t.Errorf("a run for one record: %+v", got)
		}
		w.checkStates()
		w.checkComplete()
	})
}

// TestRequests: a short run commits once, an idle mirror hardly asks, and a commit needs no request for each partition.
func TestRequests(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		logs := w.createWide("a", 200, "segment.bytes", "1000000")
		w.produce(logs[0], "x")
		w.must(w.once())
		if states := w.states(); len(states) != 1 {
			t.Errorf("a short run has committed the states %v", states)
		}
		w.start()
		w.pass(time.Minute)
		w.client.ResetCounts()
		w.pass(3 * time.Minute)
		if got := w.client.Counts(); got.Requests >= 3*10 || got.Requests == 0 {
			t.Errorf("in 3 idle minutes: %+v", got)
		}
		w.readNewest(func(s *state) {
			if age, ok := s.status.Age(); !s.status.Running || !ok || age > 25*time.Second {
				t.Errorf("the status of an idle mirror: %+v", s.status.Summary)
			}
		})
		produce := func() {
			w.change(func() {
				for _, l := range logs {
					w.produce(l, "x")
				}
			})
			w.pass(time.Second)
		}
		for range 10 {
			produce()
		}
		w.client.ResetCounts()
		before := len(w.states())
		for range 30 {
			produce()
			if lag := w.m.Summary().Lag; lag.Seconds > 10 || lag.Records > 200*10 {
				t.Fatalf("the lag is %+v", lag)
			}
		}
		if got, commits := w.client.Counts(), len(w.states())-before; commits < 5 || commits > 7 || got.Requests > 5*commits {
			t.Errorf("%d commits in 30 seconds: %+v", commits, got)
		}
	})
}

// TestOutage: the spool fills, the mirror says so once, its status tells the lag of the bucket, and it goes on afterwards.
func TestOutage(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.spool.Limit = 50_000
		l := w.create("a", "segment.bytes", "1000000")
		w.fill(l, 10, 900, 0)
		w.start()
		<-w.m.CaughtUp()
		w.checkComplete()
		w.down.Store(true)
		w.do(func() { w.fill(l, 200, 900, 0) })
		s := w.m.Status()
		if p := s.Partitions["a-0"]; p.LogEndOffset != 10 || p.Records != 200 || p.Seconds < 49 || s.CopiedBytes != 10*int64(len(l.batches[0].raw)) {
			t.Errorf("during the outage: %+v", s)
		}
		if used := s.Bucket.SpoolBytes; used < 40_000 || used > 50_000 || len(s.Problems) != 1 || !strings.Contains(s.Problems[0], "connection refused") {
			t.Errorf("the spool has %d bytes, and the problems are %q", used, s.Problems)
		}
		w.pass(5 * time.Minute)
		w.down.Store(false)
		w.pass(time.Minute)
		if s := w.m.Summary(); s.Records > 0 || s.Seconds > 0 || len(s.Problems) > 0 {
			t.Errorf("after the outage: %+v", s)
		}
		if w.log.Count("the spool is full") != 1 || w.log.Count("resolved") != 1 {
			t.Error("want one message when the spool is full, and one afterwards")
		}
		w.checkStates()
		w.checkComplete()

		w.down.Store(true)
		w.do(func() { w.fill(l, 1, 900, 0) })
		begun := time.Now()
		err := w.stop()
		if !errors.Is(err, objects.ErrUnavailable) || !strings.Contains(err.Error(), "the bucket lacks the 970 B") || time.Since(begun) > time.Minute {
			t.Errorf("stopped during an outage, after %v: %v", time.Since(begun), err)
		}
	})
}

// TestOnceDuringOutage: a single run fails if the bucket takes nothing, whether or not the spool is full.
func TestOnceDuringOutage(t *testing.T) {
	for _, batches := range []int{1, 200} {
		simulateBucket(t, func(w *bucketWorld) {
			w.spool.Limit = 50_000
			w.fill(w.create("a"), batches, 900, 0)
			w.opts.Once = true
			w.start()
			w.down.Store(true)
			m := w.m
			err := w.wait()
			if !errors.Is(err, objects.ErrUnavailable) || !strings.Contains(err.Error(), "no progress for 1m0s") || !strings.Contains(err.Error(), "no backup yet") {
				t.Errorf("got %v", err)
			}
			if s := m.Summary(); s.CaughtUp || !s.UpToDate.IsZero() || s.CopiedBytes > 0 {
				t.Errorf("the status claims %+v", s)
			}
		})
	}
}

// TestTwoWriters: the mirror that commits second stops, and the other one goes on.
func TestTwoWriters(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		step := w.busyCluster()
		w.start()
		w.do(step)
		first, stopFirst := w.ended, w.cancel
		w.start()
		w.change(step)
		var err error
		select {
		case err = <-first:
		case err = <-w.ended:
			w.ended = first
			w.cancel = stopFirst
		}
		if !errors.Is(err, spool.ErrOtherWriter) {
			t.Errorf("one mirror has ended with %v", err)
		}
		w.do(step)
		w.must(w.stop())
		w.checkStates()
		w.checkComplete()
	})
}

// TestSingleRunsDeleteExpiredStates: the history has an end also if no mirror runs for long.
func TestSingleRunsDeleteExpiredStates(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		step := w.busyCluster()
		for range 12 {
			step()
			w.must(w.once())
			w.pass(day)
		}
		if states := w.states(); states[0] < 3 || len(states) < 8 {
			t.Errorf("after 12 daily runs, the bucket has the states %v", states)
		}
		w.checkStates()
		w.checkComplete()
	})
}

// TestPurgeInBucket: the command for getting records back has the address of the bucket.
func TestPurgeInBucket(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		l := w.create("a")
		w.produce(l, "x y z")
		w.start()
		w.pass(time.Minute)
		w.do(func() { l.start = 2 })
		if command := fmt.Sprintf("klogfs restore %s/a-0.", w.client.Name()); w.log.Count(command) != 1 {
			t.Errorf("the log lacks %q", command)
		}
		w.checkStates()
	})
}
