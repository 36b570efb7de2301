package replicas

import (
	"cmp"
	"slices"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// abortedIn returns the aborted transactions that have batches in the result, which is from a segment. If damage hides the
// end of a transaction there, the error is a *batch.CorruptionError.
func (g *getter) abortedIn(s *segment.Segment) ([]index.AbortedTxn, error) {
	return g.findAborted(s, g.abortedInWindow)
}

// abortOfFirst is like abortedIn, for a result with one batch. Damage to the transactions of other producers doesn't matter.
func (g *getter) abortOfFirst(s *segment.Segment) ([]index.AbortedTxn, error) {
	return g.findAborted(s, g.abortOfFirstInWindow)
}

func (g *getter) findAborted(s *segment.Segment, find func(*segment.Segment) ([]index.AbortedTxn, error)) ([]index.AbortedTxn, error) {
	if g.set.inBucket {
		find = g.abortedInLog
	}
	aborted, err := find(s)
	// The segments that a cleaner has made meanwhile don't tell what became of this one's transactions.
	if !slices.Contains(g.log.LiveSegments(), s) {
		return nil, layout.ErrDeleted
	}
	return aborted, err
}

// abortedInLog asks the log about each transaction of the result. The log also remembers transactions that a cleaner has
// removed with their markers. If a fetch named such a transaction, the consumer would hide the producer's later records.
func (g *getter) abortedInLog(s *segment.Segment) (aborted []index.AbortedTxn, _ error) {
	begun := map[int64]bool{}
	err := g.eachHeader(s, func(h *batch.Header) error {
		if h.Attributes.Control() {
			delete(begun, h.ProducerID)
			return nil
		}
		if !h.Attributes.Transactional() || begun[h.ProducerID] {
			return nil
		}
		begun[h.ProducerID] = true
		hidden, err := g.log.Txns.Hides(h)
		if hidden {
			aborted = append(aborted, index.AbortedTxn{ProducerID: h.ProducerID, FirstOffset: h.BaseOffset})
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return aborted, nil
}

// eachHeader calls a function for each batch of the result, which is from a segment.
func (g *getter) eachHeader(s *segment.Segment, use func(*batch.Header) error) error {
	for h := range batch.All(g.result.Bytes) {
		if err := use(h); err != nil {
			return err
		}
	}
	file := g.result.File
	if file.Size == 0 {
		return nil
	}
	w := s.WalkTo(file.Pos, file.Pos+file.Size, 0)
	defer w.Close()
	for w.Next() && w.Err == nil {
		if err := use(&w.Header); err != nil {
			return err
		}
	}
	return cmp.Or(w.IOErr, w.Err)
}
