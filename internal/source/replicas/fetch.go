//nolint:revive // package source documents these methods
package replicas

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sort"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

func (l *Log) Fetch(want source.FetchRange) (source.Fetched, error) {
	r, err := l.refresh(recent)
	if err == nil && want.Offset > r.End {
		r, err = l.refresh(0)
	}
	f := source.Fetched{LogState: r.LogState, Stable: -1, Next: want.Offset}
	if err != nil {
		return f, err
	}
	const mostUnread = 16 << 20
	if want.Committed || !r.log.Txns.IsStableBehind(mostUnread) {
		if f.Stable, err = r.stableOffset(); err != nil {
			return f, err
		}
	}
	to := r.End
	if want.Committed {
		to = f.Stable
	}
	if want.Offset >= r.End && !l.set.skipCorrupt {
		if err := r.log.LostAt(want.Offset); err != nil {
			r.log.CountCorruption(err)
			return f, err
		}
	}
	if want.Offset < r.Start || want.Offset > r.End {
		return f, fmt.Errorf("%d of %s: %w", want.Offset, r.log.Name(), partition.ErrOffsetOutOfRange)
	}
	if want.Offset >= to || want.MaxBytes <= 0 && !want.AtLeastOne {
		return f, nil
	}
	return getter{Log: l, FetchRange: want, to: to, result: f}.fromAny(r)
}

// fromAny returns the batches of the best replica. If they are damaged or can't be read, it tries the others.
func (g getter) fromAny(best *replica) (source.Fetched, error) {
	f, err := g.from(best)
	if err == nil || errors.Is(err, partition.ErrOffsetOutOfRange) {
		return f, err
	}
	for _, other := range g.others(best) {
		shared := g
		shared.to = min(g.to, best.sharedEnd(other, g.Offset))
		if g.Committed {
			stable, _ := other.stableOffset() // after an error it is 0, so the next replica is tried
			shared.to = min(shared.to, stable)
		}
		if shared.to <= g.Offset {
			continue
		}
		if f, otherErr := shared.from(other); otherErr == nil {
			g.set.conditions.Report(g.set.log, slog.LevelWarn, "clients get a part of "+best.log.Name()+" from another replica",
				fmt.Errorf("it is damaged in %s, but not in %s", best.log.LogDir(), other.log.LogDir()))
			return f, nil
		}
	}
	if g.skip = g.set.skipCorrupt; g.skip && batch.IsCorruption(err) {
		return g.from(best)
	}
	return f, err
}

func (g getter) from(r *replica) (source.Fetched, error) {
	g.log = r.log
	return partition.Retry(r.log, func() (source.Fetched, error) {
		attempt := g
		err := attempt.get()
		if err == nil && len(attempt.passed) > 0 && attempt.result.Size() > 0 {
			attempt.result.Bytes = append(attempt.passed, attempt.result.Bytes...)
		}
		r.log.CountCorruption(err)
		return attempt.result, err
	})
}

// A getter finds the batches for one fetch. Those with records are all from one segment.
type getter struct {
	*Log
	log *partition.Log
	source.FetchRange
	// to is the offset at which the batches must end.
	to int64
	// skip makes it pass over damage.
	skip   bool
	result source.Fetched
	// first is the header of the result's first batch.
	first batch.Header
	// transactional is false if no batch of the result belongs to a transaction.
	transactional bool
	// hasRecords is false if all batches of the result are empty.
	hasRecords bool
	// passed has the empty batches that are sent before the result.
	passed []byte
	// tooLarge is set if there is a batch, but it exceeds MaxBytes.
	tooLarge bool
}

// get finds the batches. It passes over a result without records if others follow, because some clients would ask for
// that result for ever.
func (g *getter) get() error {
	if g.Offset < g.log.LogStartOffset() { // retention has just deleted it
		return fmt.Errorf("%d of %s: %w", g.Offset, g.log.Name(), partition.ErrOffsetOutOfRange)
	}
	asked := g.Offset
	segments := g.log.Segments()
	i := sort.Search(len(segments), func(i int) bool { return segments[i].Next() > g.Offset })
	end := g.Offset
	for i < len(segments) && segments[i].Base < g.to {
		s := segments[i]
		end = min(s.Next(), g.to)
		if err := g.getFrom(s); err != nil || g.tooLarge {
			return err
		}
		if g.result.Size() == 0 {
			i++
			continue
		}
		if g.hasRecords || g.result.Next >= g.to {
			err := g.addAborted(s) // it may skip the records
			if err != nil || g.hasRecords || g.result.Next >= g.to {
				return err
			}
		}
		if err := g.keepPassed(s); err != nil {
			return err
		}
		g.Offset = g.result.Next
		g.dropResult(asked)
		if g.Offset >= end {
			i++
		}
	}
	g.passOver(end) // the cleaner has removed the last records, or they are damaged and skipped
	return nil
}

// keepPassed keeps the batches of a result without records, unless the log may have gaps. They stand for discarded damage.
// Without them, a mirror of the log would have gaps, and could no longer tell that it has lost a segment.
func (g *getter) keepPassed(s *segment.Segment) error {
	if g.mayBeCompacted() {
		return nil
	}
	g.MaxBytes = max(g.MaxBytes-g.result.Size(), 0)
	return g.eachHeader(s, func(h *batch.Header) error {
		g.passed = batch.AppendEmpty(g.passed, h)
		return nil
	})
}

// dropResult removes the batches from the result, which then continues at an offset.
func (g *getter) dropResult(next int64) {
	g.result.File = source.FileRange{}
	g.result.Bytes = nil
	g.result.Next = next
	g.transactional, g.hasRecords = false, false
}

// passOver makes the result a batch without records that ends at an offset. Clients then continue there.
func (g *getter) passOver(next int64) {
	g.dropResult(g.Offset)
	if n := min(next-g.Offset, math.MaxInt32); n > 0 {
		g.result.Next += n
		g.result.Bytes = batch.AppendEmpty(nil, &batch.Header{
			Magic: batch.Magic, BaseOffset: g.Offset, LastOffsetDelta: int32(n - 1), PartitionLeaderEpoch: g.EpochAt(g.result.Next - 1),
			MaxTimestamp: -1, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1,
		})
	}
}

// addAborted adds the aborted transactions to a result from a segment.
func (g *getter) addAborted(s *segment.Segment) (err error) {
	if !g.Committed || !g.transactional {
		return nil
	}
	if g.MaxBytes > 0 {
		if g.result.Aborted, err = g.abortedIn(s); !batch.IsCorruption(err) {
			return err
		}
		// Only the batches of a transaction whose end is damaged must fail.
		g.MaxBytes, g.AtLeastOne = 0, true
		g.dropResult(g.Offset)
		return g.get()
	}
	if g.result.Aborted, err = g.abortOfFirst(s); g.skip && batch.IsCorruption(err) {
		g.log.CountCorruption(err)
		g.passOver(g.result.Next)
		return nil
	}
	return err
}

// getFrom takes the batches of a segment. It takes none if all are below the offset.
func (g *getter) getFrom(s *segment.Segment) error {
	pos, err := g.seek(s)
	if err != nil {
		return err
	}
	known := g.verified.at(s, pos)
	if known.next > g.Offset && g.MaxBytes > 0 {
		return g.takeVerified(s, pos, known)
	}
	g.set.verifying <- struct{}{}
	defer func() { <-g.set.verifying }()
	return g.verify(s, pos, known.stop)
}

// seek returns the position of a batch at or before the offset.
func (g *getter) seek(s *segment.Segment) (int64, error) {
	own := g.log.Writable()
	if pos, ok := g.verified.after(s, g.Offset); ok && own {
		return pos, nil // nothing is verified there yet, so it doesn't matter whether the file has changed
	}
	if err := g.verified.check(s, own); err != nil {
		return 0, err
	}
	return s.SeekOffset(g.Offset)
}

// takeVerified takes batches of a span that has the offset. It reads only the headers near their beginning and their end.
func (g *getter) takeVerified(s *segment.Segment, pos int64, known span) error {
	first, h, err := findHeader(s, pos, known.stop, g.Offset)
	if err != nil || first == known.stop || h.BaseOffset >= g.to {
		return err
	}
	least := first + int64(h.Size())
	if g.tooLarge = least-first > g.MaxBytes && !g.AtLeastOne; g.tooLarge {
		return nil
	}
	stop, next := known.stop, known.next
	if limit := first + g.MaxBytes; limit < stop {
		if stop, err = s.SeekPosition(limit); err != nil {
			return err
		}
		// The index may be too sparse. Then the headers tell what fits.
		if stop, next, err = lastFitting(s, max(stop, least), limit, known); err != nil {
			return err
		}
	}
	if next > g.to {
		if pos, err = s.SeekOffset(g.to); err != nil {
			return err
		}
		if stop, _, err = findHeader(s, min(max(pos, least), stop), stop, g.to); err != nil {
			return err
		}
		next = g.to
	}
	g.result.File, g.result.Next = source.FileRange{Segment: segmentFile{s, g.log}, Pos: first, Size: stop - first}, next
	g.first, g.transactional = h, known.transactional
	g.hasRecords = h.Count > 0
	if !g.hasRecords {
		g.hasRecords, err = anyRecords(s, least, stop)
	}
	return err
}

// anyRecords reports whether a batch between two verified positions has records.
func anyRecords(s *segment.Segment, pos, end int64) (bool, error) {
	w := s.WalkTo(pos, end, 0)
	defer w.Close()
	for w.Next() && w.Err == nil {
		if w.Header.Count > 0 {
			return true, nil
		}
	}
	return false, cmp.Or(w.IOErr, w.Err)
}

// findHeader returns the first batch between two verified positions that ends after an offset, or end if there is none.
func findHeader(s *segment.Segment, pos, end, offset int64) (int64, batch.Header, error) {
	w := s.WalkTo(pos, end, 0)
	defer w.Close()
	for w.Next() && w.Err == nil {
		if w.Header.NextOffset() > offset {
			return w.Pos, w.Header, nil
		}
	}
	return end, batch.Header{}, cmp.Or(w.IOErr, w.Err)
}

// lastFitting returns the position of the first batch from pos on that ends after limit, and its base offset.
func lastFitting(s *segment.Segment, pos, limit int64, known span) (stop, next int64, err error) {
	w := s.WalkTo(pos, known.stop, 0)
	defer w.Close()
	for w.Next() && w.Err == nil {
		if w.Stop > limit {
			return w.Pos, w.Header.BaseOffset, nil
		}
	}
	return known.stop, known.next, cmp.Or(w.IOErr, w.Err)
}
