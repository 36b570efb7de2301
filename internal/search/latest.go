package search

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/dchest/siphash"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// A keyWalk reads the keys of one span into a table.
type keyWalk struct {
	*span
	index uint32
	// secret keeps producers from making two keys with the same hash. Each topic has its own.
	secret [2]uint64
	// partitions is how many the topic has.
	partitions int
	keyless    *atomic.Int64
	// notes says what was skipped. err has ended the span early.
	notes []error
	err   error
}

// keepLatest finds the newest record of each key, and lets the search see only these.
func (s *Search) keepLatest(ctx context.Context, spans []span) error {
	table := newKeyTable(s.opts.Memory / 4)
	defer table.spill.close()
	var keyless atomic.Int64
	walks, counts := make([]keyWalk, len(spans)), s.watcher.counts()
	var secret [2]uint64
	for i := range spans {
		r := &spans[i]
		if i == 0 || r.Topic != spans[i-1].Topic {
			secret = newSecret()
		}
		walks[i] = keyWalk{span: r, index: uint32(i), secret: secret, partitions: counts[r.Topic], keyless: &keyless}
		r.latest = newOffsetSet()
	}
	if err := s.inParallel(ctx, len(walks), func(ctx context.Context, i int) error { return walks[i].run(ctx, s, table) }); err != nil {
		return err
	}
	for _, w := range walks {
		if s.reportSkipped(w.at, w.notes); w.err != nil {
			if err := s.fail(ctx, w.at, w.err); err != nil {
				return err
			}
		}
	}
	s.keyless = keyless.Load()
	splits := &splitKeys{spans: spans, kinds: map[splitKind]*split{}}
	if err := table.each(ctx, splits, func(span uint32, offset int64) { spans[span].latest.add(offset) }); err != nil {
		return err
	}
	s.splitWarnings = splits.warnings(ctx, s)
	for i := range spans {
		r := &spans[i]
		r.latest.sort()
		r.at.next, r.End = max(r.at.next, r.latest.first), min(r.End, r.latest.end)
	}
	return nil
}

func newSecret() [2]uint64 {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	return [2]uint64{binary.LittleEndian.Uint64(b[:]), binary.LittleEndian.Uint64(b[8:])}
}

// run reads the whole log, because a record before the selected ones can hide the same key in another partition. It returns an
// error if the search must end.
func (w *keyWalk) run(ctx context.Context, s *Search, table *keyTable) (fatal error) {
	from := w.at.next
	if w.partitions > 1 {
		from, w.err = w.LogStartOffset(ctx)
	}
	if w.err == nil {
		s.progress.total.Add(max(w.End-from, 0))
		s.walk(ctx, walk{span: *w.span, from: from, to: w.End, size: firstPart, visit: w.hashBatch, ignoresSince: true}, func(j *job) bool {
			w.notes, w.err, fatal = append(w.notes, j.notes...), j.err, table.put(j.keys)
			w.keyless.Add(j.keyless)
			return fatal == nil && j.err == nil && !j.isLast
		})
	}
	if errors.Is(w.err, layout.ErrUnavailable) {
		return w.err // each of the others would wait as long
	}
	return fatal
}

// hashBatch notes the keys of a batch.
func (w *keyWalk) hashBatch(j *job, recs *batch.Records) error {
	if j.s.opts.Grace != nil && recs.Header.MaxTimestamp >= j.s.horizon {
		j.findHorizon(recs)
	}
	for r := new(batch.Record); recs.Next(r); {
		switch {
		case !j.only.Includes(r):
		case r.Key != nil && j.s.excludesKey(r):
		case r.Key != nil:
			high, low := siphash.Hash128(w.secret[0], w.secret[1], r.Key)
			isHome := w.partitions == 1 || produce.PartitionForKey(r.Key, w.partitions) == int(w.Partition)
			j.keys = append(j.keys, keyRecord{keyPlace{high, uint32(low), w.index}, version{r.Offset, min(max(r.Timestamp, -1), lastTimestamp), r.Value != nil, isHome}})
		case r.Offset >= w.at.next && r.Timestamp >= j.s.opts.Since:
			j.keyless++
		}
	}
	return j.batchError(recs)
}

// excludesKey reports whether the bytes of a key show that none of its records is selected. Such a key gets no warning either.
func (s *stream) excludesKey(r *batch.Record) bool {
	filter := &s.opts.Filter
	if filter.Key == nil || filter.Invert || filter.Key.Match(r.Key) {
		return false
	}
	value := r.Value
	r.Value = nil // its schema doesn't count
	isEncoded := s.decoder.Encoded(r)
	r.Value = value
	return !isEncoded
}

// scanLatest scans a part, and notes if records that were the newest of their keys are gone. The cleaner removes one if its
// key gets another record after the search has begun.
func (j *job) scanLatest(ctx context.Context, part source.Part) {
	from, to, seen := max(j.only.From, part.LogStart), j.only.From, 0
	j.eachBatch(ctx, part, func(j *job, recs *batch.Records) error {
		err := j.scanBatch(recs)
		recs.Reset()
		for r := new(batch.Record); recs.Next(r) && r.Offset < j.only.To; to = r.Offset + 1 {
			if r.Offset >= from && j.s.latest.has(r.Offset) {
				seen++
			}
		}
		return err
	})
	if j.err == nil && !j.stopped {
		to = j.only.To
	}
	if gone := j.s.latest.countBetween(from, to) - seen; gone > 0 {
		lacking := usertext.Count(gone, "record", "records")
		j.notes = append(j.notes, fmt.Errorf("%s: --latest lacks %s that compaction has removed meanwhile: run it again", j.s.TopicPartition, lacking))
	}
}

// reportLatest reports what Options.Latest has left out.
func (s *Search) reportLatest() {
	for _, warning := range s.splitWarnings {
		s.notify(warning)
	}
	if s.keyless > 0 {
		s.notify(fmt.Errorf("--latest left out %s without a key", usertext.Count(s.keyless, "record", "records")))
	}
}
