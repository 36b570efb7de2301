package replicas

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"klogfs/index"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// windows finds the aborted transactions of a log. It doesn't trust the .txnindex files: a missing one looks like a
// segment without aborts. And it doesn't read the log from its beginning, which takes longer the longer the log is.
type windows struct {
	mu sync.Mutex
	// recent has the windows that were used last, the newest one first.
	recent []*window
}

const mostWindows = 4

// A window is a segment, and as many later ones as it takes to see the transactions of the segment end. It is a txn.Log
// that begins there. A transaction that began earlier begins with its first batch in the window.
type window struct {
	log   *partition.Log
	first *segment.Segment
	// shortened is TimesShortened of the log.
	shortened int64

	mu   sync.Mutex
	last int64 // the base offset of the last segment
	txns txn.Transactions
}

// aborted returns the aborted transactions that have batches from one offset of a segment up to another. That must not be
// above the last stable offset. If damage hides the end of a transaction there, the error is a *batch.CorruptionError.
func (ws *windows) aborted(log *partition.Log, s *segment.Segment, from, to int64) ([]index.AbortedTxn, error) {
	w := ws.window(log, s)
	w.mu.Lock()
	defer w.mu.Unlock()
	for {
		open, err := w.txns.FirstOpen()
		if err != nil {
			return nil, err
		}
		if open >= to {
			return w.txns.AbortedBetween(from, to)
		}
		segments := log.Segments()
		i := slices.IndexFunc(segments, func(s *segment.Segment) bool { return s.Base > w.last })
		if i < 0 {
			return nil, s.Corruption(0, fmt.Errorf("offset %d: %w", open, errNoMarker))
		}
		w.last = segments[i].Base
	}
}

var errNoMarker = errors.New("its transaction has ended, but the log lacks the marker")

func (ws *windows) window(log *partition.Log, s *segment.Segment) *window {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w := &window{log: log, first: s, shortened: log.TimesShortened(), last: s.Base}
	if i := slices.IndexFunc(ws.recent, func(old *window) bool { return old.first == s && old.shortened == w.shortened }); i >= 0 {
		w = ws.recent[i]
		ws.recent = slices.Delete(ws.recent, i, i+1)
	} else {
		w.txns.Log = w
		w.txns.Track(txn.NewProducers(nil, s.Base))
	}
	ws.recent = slices.Insert(ws.recent[:min(len(ws.recent), mostWindows-1)], 0, w)
	return w
}

// Writable implements txn.Log. No append updates a window.
func (*window) Writable() bool { return false }

// LiveSegments implements txn.Log.
func (w *window) LiveSegments() []*segment.Segment {
	live := []*segment.Segment{w.first}
	if w.last > w.first.Base {
		for _, s := range w.log.Segments() {
			if s.Base > w.first.Base && s.Base <= w.last {
				live = append(live, s)
			}
		}
	}
	return live
}

// LogStartOffset implements txn.Log.
func (w *window) LogStartOffset() int64 { return w.first.Base }

// EndOffset implements txn.Log.
func (w *window) EndOffset() int64 {
	live := w.LiveSegments()
	return live[len(live)-1].Next()
}

// NewestSnapshot implements txn.Log. A snapshot would hide the transactions that ended before it.
func (*window) NewestSnapshot([]*segment.Segment) ([]index.ProducerEntry, int) { return nil, 0 }

// CountCorruption implements txn.Log.
func (w *window) CountCorruption(err error) { w.log.CountCorruption(err) }
