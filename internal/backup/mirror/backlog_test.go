package mirror

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/quota"
	"klogfs/logstore"
)

const backlogPartitions = 12

// createBacklog creates a topic on a single broker, with records for several full fetches.
func (w *world) createBacklog() []*fakeLog {
	w.brokers = 1
	w.fillsFetches = true
	logs := w.createWide("a", backlogPartitions, "segment.bytes", "100000000")
	for i, l := range logs {
		l.leader.ID = 0
		for j := range 4 {
			w.produce(l, fmt.Sprint(i, "/", j, strings.Repeat("x", 700<<10)))
		}
	}
	return logs
}

// awaitHelper lets time pass until the helper has replicas, but only as long as the backlog can take. It returns their numbers.
func (w *world) awaitHelper() []int32 {
	for range 2000 {
		w.pass(100 * time.Microsecond)
		if helped := w.helped(); len(helped) > 0 {
			return helped
		}
	}
	return nil
}

func (w *world) helped() (numbers []int32) {
	for r := range w.m.topics.Load().replicas {
		r.mu.Lock()
		if r.fetcher != nil && slices.Contains(r.fetcher.helpers[:], r.fetcher) {
			numbers = append(numbers, r.id.Number)
		}
		r.mu.Unlock()
	}
	return numbers
}

func (w *world) checkBacklogCopied(logs []*fakeLog) {
	w.t.Helper()
	for i, l := range logs {
		w.read(dir, fmt.Sprint("a-", i), func(p *logstore.Partition) {
			var got, want bytes.Buffer
			for r, err := range p.Records(0) {
				w.must(err)
				fmt.Fprintf(&got, "%d:%s ", r.Offset, r.Value)
			}
			for _, b := range l.batches {
				fmt.Fprintf(&want, "%d:%s ", b.BaseOffset, b.key)
			}
			if !bytes.Equal(got.Bytes(), want.Bytes()) {
				w.t.Errorf("a-%d differs: it has %d bytes of records, want %d", i, got.Len(), want.Len())
			}
		})
	}
}

// TestHelperSharesBacklog changes the cluster while the helper has replicas. It must give all back in the end.
func TestHelperSharesBacklog(t *testing.T) {
	for name, change := range map[string]func(w *world, helped *fakeLog){
		"nothing": func(*world, *fakeLog) {},
		"outage": func(w *world, _ *fakeLog) {
			w.do(func() { w.down[0] = io.EOF })
			w.do(func() { clear(w.down) })
		},
		"quota": func(w *world, _ *fakeLog) {
			w.change(func() { w.throttled, w.quotas = true, quota.List{{}} })
			w.pass(time.Second)
			if helped := w.helped(); len(helped) > 0 {
				w.t.Errorf("under a quota, the helper has %v", helped)
			}
			w.change(func() { w.throttled = false })
		},
		"unclean election": func(w *world, helped *fakeLog) {
			w.change(func() {
				helped.elect(4)
				helped.leader.ID = 0
				w.produce(helped, "other")
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				logs := w.createBacklog()
				w.start()
				helped := w.awaitHelper()
				if len(helped) == 0 || len(helped) > backlogPartitions*mostHelpers/(mostHelpers+1) {
					w.t.Fatalf("the helper has %v", helped)
				}
				change(w, logs[helped[0]])
				w.pass(time.Minute)
				w.do(func() { w.produce(logs[helped[0]], "later") })
				w.checkBacklogCopied(logs)
				if s := w.m.Status(); len(s.Problems) > 0 || !s.CaughtUp || len(w.helped()) > 0 {
					w.t.Errorf("in the end, the helper has %v: %+v", w.helped(), s.Summary)
				}
			})
		})
	}
}

func TestSingleRunWaitsForHelper(t *testing.T) {
	simulate(t, func(w *world) {
		logs := w.createBacklog()
		w.opts.Once = true
		w.start()
		if len(w.awaitHelper()) == 0 {
			w.t.Error("the helper got no replica")
		}
		w.must(w.wait())
		w.checkBacklogCopied(logs)
	})
}

func TestNoHelperWithoutGain(t *testing.T) {
	for name, change := range map[string]func(*world){
		"three brokers": func(w *world) { w.brokers = 3 },
		"quota":         func(w *world) { w.quotas = quota.List{{}} },
		"rate":          func(w *world) { w.opts.Rate = 1 << 30 },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				logs := w.createBacklog()
				change(w)
				w.start()
				if helped := w.awaitHelper(); len(helped) > 0 {
					w.t.Errorf("the helper has %v", helped)
				}
				w.checkBacklogCopied(logs)
			})
		})
	}
}

// TestOtherHistoryAfterHandOver restores the broker from a snapshot while a replica waits for the next fetch of its new fetcher.
func TestOtherHistoryAfterHandOver(t *testing.T) {
	simulate(t, func(w *world) {
		logs := w.createBacklog()
		w.start()
		l := logs[w.awaitHelper()[0]]
		w.change(func() { w.produce(l, strings.Repeat(strings.Repeat("x", 700<<10)+" ", 60)) })
		for len(w.helped()) > 0 {
			w.pass(time.Millisecond)
		}
		w.pass(100 * time.Millisecond)
		w.do(func() { w.down[0] = io.EOF })
		w.do(func() {
			l.batches, l.end = l.batches[:2], 2
			w.produce(l, strings.Repeat("other ", 80))
			clear(w.down)
		})
		if s := w.m.Status(); len(s.Problems) != 1 || !strings.Contains(s.Problems[0], "doesn't continue the copy") {
			w.t.Errorf("got the problems %q", s.Problems)
		}
	})
}
