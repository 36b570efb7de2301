package fs

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
)

func TestBudget(t *testing.T) {
	const size = 100
	view := func(partition uint32, f format.Format) measuredView {
		return measuredView{records: records{partition: partition}, format: f}
	}
	var b budget
	now := time.Now()
	spend := func(v measuredView, bytes int64, want bool) {
		t.Helper()
		if got := b.spend(v, bytes, size, now); got != want {
			t.Fatalf("%d bytes: %v", bytes, got)
		}
	}
	spend(view(1, format.Values), 80, true)
	spend(view(1, format.Values), 70, true) // after an interruption
	b.used(view(1, format.Values))
	spend(view(1, format.Values), 70, false) // these are new records
	spend(view(1, format.TSV), 90, true)     // only 10 of these are
	spend(view(2, format.Values), 11, false)
	now = now.Add(refillTime / 2)
	spend(view(2, format.Values), 61, false)
	spend(view(2, format.Values), 59, true)
	now = now.Add(100 * refillTime)
	spend(view(3, format.Values), size+1, false)
	if len(b.paid) != 0 {
		t.Errorf("%d old payments are kept", len(b.paid))
	}
}

// slowText takes a minute to measure, and remembers its progress.
type slowText struct{ seconds atomic.Int64 }

func (*slowText) Unmeasured(context.Context, int64) (int64, error) { return 1000, nil }

func (*slowText) Numbering(context.Context) (uint64, error) { return 0, nil }

func (s *slowText) SizeContext(ctx context.Context) (int64, error) {
	for s.seconds.Load() < 60 {
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(time.Second):
			s.seconds.Add(1)
		}
	}
	return 77, nil
}

// TestSharedWait checks that programs wait for one measurement, that it shows, and that each wait can be interrupted. After a
// second, the view is in "measuring" of the root's and the partition's status.json, with its file, the first program, the
// start, the logBytes to read, and how many are waiting.
func TestSharedWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log fixture.Buffer
		m := &Mount{log: textLog(&log)}
		m.measuring.limits.budget = 1000
		n, text := &viewNode{node: node{m: m}, p: &fakePartition{}, name: "t-0/values"}, &slowText{}
		var waiting sync.WaitGroup
		wait := func(cancel <-chan struct{}, want error) {
			waiting.Go(func() {
				size, err := n.measure(&fuse.Context{Cancel: cancel}, "tac", text, m.limitFor(0, false))
				if !errors.Is(err, want) || err == nil && size != 77 {
					t.Errorf("%d bytes, %v, want %v", size, err, want)
				}
			})
			synctest.Wait()
		}
		first, second := make(chan struct{}), make(chan struct{})
		wait(first, context.Canceled)
		wait(second, context.Canceled)
		wait(nil, nil)
		wait(nil, nil)
		if waits := m.measuring.longWaits(nil); len(waits) != 0 || log.String() != "" {
			t.Errorf("a short wait shows: %v %s", waits, log.String())
		}
		for i, signal := range []chan struct{}{second, first} {
			close(signal)
			time.Sleep(10 * time.Second) // on the fake clock of synctest
			if waits := m.measuring.longWaits(n.p); len(waits) != 1 || waits[0].Waiting != 3-i || waits[0].File != n.name {
				t.Errorf("status: %+v", waits)
			}
		}
		waiting.Wait()
		if text.seconds.Load() != 60 || len(m.measuring.running) != 0 {
			t.Errorf("measured for %d s, %d are running", text.seconds.Load(), len(m.measuring.running))
		}
		checkCount(t, log.String(), map[string]int{"measuring a view": 1, "measuring ended": 1, "program=tac": 2})
	})
}
