package mirror

import (
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// begin appends two records of a producer's transaction, and end its marker.
func (w *world) begin(l *fakeLog, producer int64) {
	l.append(testbatch.Sent(w.t, time.Now().UnixMilli(), true, producer, 0, 0, 2), "", "")
}

func (w *world) end(l *fakeLog, producer int64, kind batch.ControlType) {
	l.append(testbatch.Ended(w.t, kind, producer, 0, 0, time.Now().UnixMilli()), "", "")
}

func segmentPath(base int64, suffix string) string {
	return filepath.Join(dir, "a-0", layout.SegmentFile(base, suffix))
}

// TestTruncationWithoutSnapshot: a transaction is found in a segment that had none when it was opened.
func TestTruncationWithoutSnapshot(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a", "segment.bytes", "200")
		w.produce(l, "x")
		w.must(w.once())
		w.start()
		w.do(func() { w.begin(l, 1); w.produce(l, "y z") })
		w.must(w.disk.Remove(segmentPath(3, layout.SuffixProducers))) // as if the disk had been full
		w.do(func() { l.elect(1); w.begin(l, 1); w.end(l, 1, batch.ControlAbort) })
		w.do(func() { w.produce(l, "x y z") }) // check trusts the snapshot of the last segment
		w.checkNoDamage()
	})
}

// TestTruncationOnFullDisk: an election takes back an abort, and the transaction is then committed.
func TestTruncationOnFullDisk(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		for producer := range int64(2) {
			w.begin(l, producer)
			w.end(l, producer, batch.ControlAbort)
		}
		w.must(w.once())
		w.start()
		w.disk.Fail(func(op memdisk.Op) error {
			if op.Name == "WriteAt" && op.Path == segmentPath(0, layout.SuffixTxn) {
				return syscall.ENOSPC
			}
			return nil
		})
		w.do(func() { l.elect(1) })
		w.disk.Fail(nil)
		w.do(func() { w.end(l, 1, batch.ControlCommit) })
		w.checkNoDamage()
	})
}

// TestInterruptedDeletion: a crash has left a deleted segment with a transaction, but not the one with its marker.
func TestInterruptedDeletion(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a", "segment.bytes", "100")
		w.begin(l, 1)
		w.end(l, 1, batch.ControlCommit)
		w.begin(l, 2)
		w.end(l, 2, batch.ControlAbort)
		w.produce(l, "x")
		w.must(w.once())
		l.start = 3
		w.must(w.once())
		w.must(layout.ReplaceFile(w.disk, segmentPath(0, layout.SuffixLog), l.batches[0].raw))
		w.checkNoDamage()

		w.must(w.disk.Remove(segmentPath(5, layout.SuffixProducers)))
		l.elect(2) // the truncation reads the producers from the log
		w.end(l, 2, batch.ControlAbort)
		w.must(w.once())
		file, err := layout.ReadFile(w.disk, segmentPath(5, layout.SuffixTxn))
		w.must(err)
		if aborted, err := index.ParseAbortedTxn(file); err != nil || aborted.LastStableOffset != 6 {
			w.t.Errorf("got %+v and %v, want no open transaction", aborted, err)
		}
	})
}
