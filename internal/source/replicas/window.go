package replicas

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// windows finds the aborted transactions of a log. It doesn't trust the .txnindex files: a missing one looks like a
// segment without aborts. And it doesn't read the log from its beginning, which takes longer the longer the log is.
type windows struct {
	mu sync.Mutex
	of map[*segment.Segment]*window
}

// windowLife is how long a window is kept after its last use. Building it reads the headers of its segments.
const windowLife = time.Minute

// A window is a segment, and as many later ones as it takes to see the transactions of the segment end. It is a txn.Log
// that begins there. A transaction that began earlier begins with its first batch in the window.
//
// A log in a bucket has no windows. Its transactions come from a summary, which is true only of the whole log.
type window struct {
	log   *partition.Log
	first *segment.Segment
	// shortened is TimesShortened of the log.
	shortened int64
	used      time.Time // guarded by windows.mu

	mu   sync.Mutex
	last int64 // the base offset of the last segment
	txns txn.Transactions
}

// abortedInWindow returns the aborted transactions that overlap the result, which is from a segment.
func (g *getter) abortedInWindow(s *segment.Segment) ([]index.AbortedTxn, error) {
	w := g.windows.window(g.log, s)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := g.widen(w); err != nil {
		return nil, err
	}
	return w.txns.AbortedBetween(g.Offset, g.result.Next)
}

// abortOfFirstInWindow returns the transaction of the result's first batch, if that was aborted.
func (g *getter) abortOfFirstInWindow(s *segment.Segment) ([]index.AbortedTxn, error) {
	w, h := g.windows.window(g.log, s), &g.first
	w.mu.Lock()
	defer w.mu.Unlock()
	err := g.widen(w)
	if first, open := w.txns.Open()[h.ProducerID]; err != nil && (!batch.IsCorruption(err) || open && first <= h.BaseOffset) {
		return nil, err
	}
	if aborted, err := w.txns.Hides(h); err != nil || !aborted {
		return nil, err
	}
	return []index.AbortedTxn{{ProducerID: h.ProducerID, FirstOffset: h.BaseOffset}}, nil
}

// widen adds segments to a window until it has the ends of the transactions in the result.
func (g *getter) widen(w *window) error {
	for {
		open, err := w.txns.FirstOpen()
		if err != nil || open >= g.result.Next {
			return err
		}
		segments := g.log.Segments()
		i := slices.IndexFunc(segments, func(s *segment.Segment) bool { return s.Base > w.last })
		if i < 1 {
			return w.first.Corruption(0, fmt.Errorf("offset %d: %w", open, errNoMarker))
		}
		if err := g.missingAfter(segments[i-1]); err != nil { // the producer's next marker may be for another transaction
			return err
		}
		w.last = segments[i].Base
	}
}

var errNoMarker = errors.New("its transaction has ended, but the log lacks the marker")

// missingAfter is like missing, for the end of a segment.
func (g *getter) missingAfter(s *segment.Segment) error {
	pos, err := s.SeekOffset(s.Next())
	if err != nil {
		return err
	}
	w := s.Walk(pos)
	defer w.Close()
	for w.Next() {
	}
	return cmp.Or(w.IOErr, g.missing(w))
}

func (ws *windows) window(log *partition.Log, s *segment.Segment) *window {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w, shortened := ws.of[s], log.TimesShortened()
	if w == nil || w.shortened != shortened {
		if ws.of == nil {
			ws.of = map[*segment.Segment]*window{}
		}
		maps.DeleteFunc(ws.of, func(_ *segment.Segment, w *window) bool { return time.Since(w.used) > windowLife })
		w = &window{log: log, first: s, shortened: shortened, last: s.Base}
		w.txns.Log, ws.of[s] = w, w
		w.txns.Track(txn.NewProducers(nil, s.Base))
	}
	w.used = time.Now()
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

// SnapshotAtEnd implements txn.Log, as NewestSnapshot does.
func (*window) SnapshotAtEnd([]*segment.Segment) (_ []index.ProducerEntry, offset, pos int64, ok bool) {
	return nil, 0, 0, false
}

// CountCorruption implements txn.Log.
func (w *window) CountCorruption(err error) { w.log.CountCorruption(err) }
