package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// transaction is one in a history.
type transaction struct {
	// unmarked has the partitions that still need a marker.
	unmarked []string
	decided  int64 // when the coordinator decided, 0 until then
	commits  bool
}

// written is a value in a history. txn is nil if it is not in a transaction.
type written struct {
	offset, time int64
	txn          *transaction
}

// history has producers that write transactions to some partitions, as a cluster would, with a step each millisecond.
type history struct {
	*source
	now     int64
	open    [3]*transaction
	written map[string][]written
}

var historyPartitions = []string{"a-0", "a-1", "a-2"}

func (h *history) write(partition string, producer int64, txn *transaction) {
	h.written[partition] = append(h.written[partition], written{h.part(partition).EndOffset(), h.now, txn})
	h.value(partition, h.now, producer, fmt.Sprint(h.now))
}

// step lets a producer or its coordinator do the next thing.
func (h *history) step(producer int64, partition string, end, commit bool) {
	h.now++
	txn := h.open[producer]
	switch {
	case txn == nil || txn.decided == 0 && !end:
		if txn == nil {
			txn = &transaction{}
			h.open[producer] = txn
		}
		if !slices.Contains(txn.unmarked, partition) {
			txn.unmarked = append(txn.unmarked, partition)
		}
		h.write(partition, producer, txn)
	case txn.decided == 0:
		txn.decided, txn.commits = h.now, commit
		h.state(h.now, producer, map[bool]byte{true: coordinator.PrepareCommit, false: prepareAbort}[commit])
	case len(txn.unmarked) > 0:
		h.marker(txn.unmarked[0], h.now, producer, map[bool]batch.ControlType{true: batch.ControlCommit, false: batch.ControlAbort}[txn.commits])
		txn.unmarked = txn.unmarked[1:]
	default:
		h.state(h.now, producer, map[bool]byte{true: completeCommit, false: completeAbort}[txn.commits])
		h.open[producer] = nil
	}
}

// TestHistories: at any time, a restore has exactly the transactions that were committed by then, in all their partitions.
func TestHistories(t *testing.T) {
	fixture.Check(t, func(rt *rapid.T) {
		h := &history{source: newSource(t, append(historyPartitions, "__transaction_state-0")...), now: time.Now().UnixMilli() - 1000, written: map[string][]written{}}
		begun := h.now
		for range rapid.IntRange(10, 80).Draw(rt, "steps") {
			partition := rapid.SampledFrom(historyPartitions).Draw(rt, "partition")
			switch p, action := h.part(partition), rapid.IntRange(0, 39).Draw(rt, "action"); {
			case action < 30:
				h.step(int64(action%3), partition, action/3%3 == 0, action < 20)
			case action < 33:
				h.now++
				h.write(partition, noProducer, nil)
			case action < 38:
				teststore.Roll(t, p)
			case action == 38:
				_, err := p.DeleteRecords((p.LogStartOffset() + p.EndOffset()) / 2)
				h.must(err)
			default:
				h.reopen()
			}
		}
		for producer := range h.open {
			for h.open[producer] != nil && h.open[producer].decided > 0 {
				h.step(int64(producer), "", true, true)
			}
		}
		until := rapid.Int64Range(begun, h.now+5).Draw(rt, "until")
		opts := restore.Options{Until: &until, AcceptLoss: true} // the store can't tell that its open transactions aren't torn
		if until > h.now {
			opts.Until = nil
		}
		starts := map[string]int64{}
		for _, partition := range historyPartitions {
			starts[partition] = h.part(partition).LogStartOffset()
		}
		if rapid.Bool().Draw(rt, "stopped") {
			h.closed()
		}
		restored := runAsPlanned(t, h.dir, opts).open()
		defer teststore.Close(t, restored)
		defer h.closed()
		for partition, start := range starts {
			var want []string
			for _, w := range h.written[partition] {
				if w.offset >= start && w.time <= until && (w.txn == nil || w.txn.commits && w.txn.decided <= until) {
					want = append(want, fmt.Sprint(w.time))
				}
			}
			p := teststore.Partition(t, restored, partition)
			lag, err := p.Lag(0)
			if got := values(t, restored, partition); got != strings.Join(want, " ") || err != nil || lag != p.EndOffset() || p.LogStartOffset() != start {
				rt.Fatalf("%s has %q from %d on, want %q from %d on; it is stable up to %d of %d, %v", partition, got, p.LogStartOffset(), want, start, lag, p.EndOffset(), err)
			}
		}
	})
}

// TestCutWithinCommitted: another producer's timestamp ends the logs before the markers of a committed transaction.
func TestCutWithinCommitted(t *testing.T) {
	s := newSource(t, "a-0", "a-1", "a-2", "a-3")
	s.value("a-3", 1, 8, "first")
	s.value("a-3", 100, noProducer, "late")
	s.marker("a-3", 2, 8, batch.ControlCommit)
	s.value("a-3", 3, 8, "next")
	s.marker("a-3", 4, 8, batch.ControlCommit)
	s.value("a-2", 100, noProducer, "late")
	s.value("a-2", 1, 7, "first")
	s.marker("a-2", 3, 7, batch.ControlCommit)
	for _, partition := range []string{"a-0", "a-1"} {
		s.value(partition, 1, 7, "first")
		s.value(partition, 100, noProducer, "late")
	}
	s.value("a-1", 2, 7, "second")
	s.marker("a-0", 3, 7, batch.ControlCommit)
	s.marker("a-1", 3, 7, batch.ControlCommit)
	r := runAsPlanned(t, s.closed(), restore.Options{Until: new(int64(50)), AcceptLoss: true})
	r.says("committed before --until is missing in a-1, a-2, a-3:")
	if restored := r.open(); values(t, restored, "a-0") != "first" || values(t, restored, "a-1") != "" || r.Commits != 2 {
		t.Errorf("the values are %q and %q", values(t, restored, "a-0"), values(t, restored, "a-1"))
	}
}

// TestCutBeforeNextCommit: the producer's next transaction has older timestamps, so it is open at the cut.
func TestCutBeforeNextCommit(t *testing.T) {
	s := newSource(t, "a-0", "__transaction_state-0")
	s.value("a-0", 1, 7, "first")
	s.state(2, 7, coordinator.PrepareCommit)
	s.marker("a-0", 2, 7, batch.ControlCommit)
	s.state(3, 7, completeCommit)
	s.value("a-0", 1, 7, "second")
	s.marker("a-0", 5, 7, batch.ControlCommit)
	if got := values(t, run(t, s.closed(), restore.Options{Until: new(int64(2))}).open(), "a-0"); got != "first" {
		t.Errorf("got %q", got)
	}
}

// setStatus writes the status of a running mirror that copies some partition.
func (s *source) setStatus(partition string, lagSeconds int, updated time.Time) {
	s.must(layout.ReplaceFile(disk.OS{}, filepath.Join(s.dir, layout.MirrorStatusFile),
		fmt.Appendf(nil, `{"running":true,"lagSeconds":%d,"updated":%q,"partitions":{%q:{}}}`, lagSeconds, updated.Format(time.RFC3339Nano), partition)))
}

// TestRunningMirror: at no time has the mirror copied all of each transaction.
func TestRunningMirror(t *testing.T) {
	s := newSource(t, "a-0", "a-1", "b-0", "__transaction_state-0")
	s.value("a-0", 1, 7, "first")
	s.marker("a-0", 2, 7, batch.ControlCommit)
	s.value("b-0", 1, 8, "old")
	s.marker("b-0", 99, 8, batch.ControlCommit) // by a broker whose clock is ahead
	asMirror(t, s.dir, "")
	catchUp := func(string) (func(int64, int64), func()) {
		s.setStatus("__transaction_state-0", 0, time.Now().Add(50*time.Second)) // so that no wait takes time
		return nil, func() {}
	}
	catchUp("")
	waits := []func(){
		func() { s.state(2, 7, coordinator.PrepareCommit) },
		func() { s.value("a-1", 1, 7, "first") },       // its broker is slow to write the marker
		func() { s.stateOf(7, 3, 70, completeCommit) }, // the producer has used up its epochs
		func() {
			s.marker("a-1", 3, 7, batch.ControlCommit)
			s.value("a-0", 4, 7, "second")
			s.marker("a-0", 5, 7, batch.ControlCommit)
			s.value("b-0", 6, noProducer, "plain")
		},
	}
	restored := run(t, s.dir, restore.Options{Progress: func(step string) (func(int64, int64), func()) {
		if step == restore.StepWait {
			waits[0]()
			waits = waits[1:]
		}
		return catchUp(step)
	}}).open()
	for partition, want := range map[string]string{"a-0": "first", "a-1": "first", "b-0": "old plain"} {
		if got := values(t, restored, partition); got != want {
			t.Errorf("%s has %q, want %q", partition, got, want)
		}
	}

	s.state(7, 9, coordinator.PrepareCommit)
	catchUp("")
	const unfinished = "the cluster hasn't finished a commit"
	if err := try(t, s.dir, restore.Options{Progress: catchUp}).err; !strings.Contains(fmt.Sprint(err), unfinished) {
		t.Errorf("got %v, want %q", err, unfinished)
	}
	run(t, s.dir, restore.Options{Progress: catchUp, AcceptLoss: true}).says(unfinished)

	// If the cluster is dead, or if __transaction_state is no longer copied, everything counts.
	for partition, lag := range map[string]int{"__transaction_state-0": 60, "a-0": 5} {
		s.setStatus(partition, lag, time.Now())
		r := run(t, s.dir, restore.Options{})
		if r.says("s behind its cluster"); values(t, r.open(), "a-0") != "first second" {
			t.Errorf("a-0 has %q", values(t, r.open(), "a-0"))
		}
	}
}

// TestChangesDuringRestore: retention and compaction replace all segments after the restore has begun.
func TestChangesDuringRestore(t *testing.T) {
	s := newSource(t, "a-0", "table-0")
	s.must(s.AlterTopic("table", teststore.Compacted("file.delete.delay.ms", "0")))
	s.must(s.AlterTopic("a", map[string]string{"file.delete.delay.ms": "0"}))
	s.value("a-0", 1, 7, "aborted")
	s.marker("a-0", 1, 7, batch.ControlAbort)
	s.count("a-0", 7)
	s.count("table-0", 7)
	change := sync.OnceFunc(func() {
		s.count("table-0", 7)
		teststore.Roll(t, s.part("table-0"))
		_, err := s.CompactTopics(t.Context(), teststore.AllTopics)
		s.must(err)
		teststore.Roll(t, s.part("a-0"))
		_, err = s.part("a-0").DeleteRecords(partition.HighWatermark)
		s.must(err)
		if _, err := os.Stat(filepath.Join(s.dir, "a-0", layout.SegmentFile(0, layout.SuffixLog))); err == nil {
			t.Fatal("the first segment is still there")
		}
	})
	restored := run(t, s.dir, restore.Options{Progress: func(string) (func(int64, int64), func()) { return nil, change }}).open()
	for _, partition := range []string{"a-0", "table-0"} {
		if got := values(t, restored, partition); got != "1 2 3 4 5 6 7" {
			t.Errorf("%s has %q", partition, got)
		}
	}
}

func TestTruncationDuringRestore(t *testing.T) {
	s := newSource(t, "a-0")
	s.count("a-0", 8)
	change := sync.OnceFunc(func() {
		_, err := s.part("a-0").TruncateTo(7)
		s.must(err)
		s.value("a-0", 8, noProducer, "x")
	})
	r := try(t, s.dir, restore.Options{Progress: func(string) (func(int64, int64), func()) { return nil, change }})
	if r.err == nil || r.err.Error() != "restore a-0: "+logcopy.ErrTruncated.Error() {
		t.Errorf("the error is %v", r.err)
	}
}
