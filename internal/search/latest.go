package search

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dchest/siphash"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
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
	// next is the offset up to which it has read. hasGap is set if its last run has met a gap of the cleaner.
	next   int64
	hasGap bool
	// isAtHorizon is set if it has come to a record at which the partition ends.
	isAtHorizon bool
	// keyless counts the selected records without a key.
	keyless int64
	// notes says what was skipped. err has ended the span early.
	notes []error
	err   error
}

// A keySearch finds the newest record of each key.
type keySearch struct {
	*Search
	spans []span
	// partitions tells how many each topic has. memory is for the keys, in bytes.
	partitions map[string]int
	memory     int64
	// newEnds returns the end that the log of each span has now.
	newEnds func(context.Context) ([]int64, error)
}

// keepLatest lets the search see only the newest record of each key.
func (s *Search) keepLatest(ctx context.Context, spans []span) error {
	k := keySearch{Search: s, spans: spans, partitions: s.watcher.counts(), memory: s.opts.Memory / 4}
	k.newEnds = func(ctx context.Context) ([]int64, error) { return s.endsOf(ctx, spans) }
	if err := k.find(ctx); err != nil {
		return err
	}
	if _, err := s.endsOf(ctx, spans); err != nil { // after that, a cluster's logs fetch ahead again from wherever they are read
		return err
	}
	for i := range spans {
		r := &spans[i]
		r.at.next = max(r.at.next, r.latest.first)
		r.End = min(r.End, r.latest.end)
	}
	return nil
}

// endsOf looks at the logs of some spans again.
func (s *Search) endsOf(ctx context.Context, spans []span) ([]int64, error) {
	parts, err := s.awaitPartitions(ctx)
	if err != nil {
		return nil, err
	}
	now := map[source.Reader]source.State{}
	for _, p := range parts {
		now[p.Reader] = s.opts.Offsets.limit(p)
	}
	ends := make([]int64, len(spans))
	for i := range spans {
		r := &spans[i]
		p, isThere := now[r.Reader]
		kept := r.End
		if r.Truncation != nil {
			kept, r.Truncation = r.Truncation.After(r.End)
		}
		switch {
		case r.Err != nil: // it was reported
			ends[i] = r.End
		case !isThere || kept < r.End:
			return nil, fmt.Errorf("%s was replaced or truncated during the search: run it again", r.TopicPartition)
		case p.Err != nil:
			return nil, p.Err
		default:
			ends[i] = p.End
		}
	}
	return ends, nil
}

// find sets the field latest of the spans. It may raise their ends.
func (k *keySearch) find(ctx context.Context) error {
	table := newKeyTable(k.memory)
	defer table.spill.close()
	walks := k.newWalks()
	if err := k.walkAll(ctx, walks, table); err != nil {
		return err
	}
	for _, w := range walks {
		k.reportSkipped(w.at, w.notes)
		k.keyless += w.keyless
		if w.err == nil || errors.Is(w.err, partition.ErrEndFell) { // the state ends at that transaction
			continue
		}
		if err := k.fail(ctx, w.at, w.err); err != nil {
			return err
		}
	}
	splits := &splitKeys{spans: k.spans, kinds: map[splitKind]*split{}}
	err := table.each(ctx, splits, func(r keyRecord) {
		if r.timestamp >= k.opts.Since {
			k.spans[r.span].latest.add(r.offset)
		}
	})
	if err != nil {
		return err
	}
	k.splitWarnings = splits.warnings(ctx, k.Search)
	for _, r := range k.spans {
		r.latest.sort()
	}
	return nil
}

func (k *keySearch) newWalks() []keyWalk {
	walks := make([]keyWalk, len(k.spans))
	var secret [2]uint64
	for i := range k.spans {
		r := &k.spans[i]
		if i == 0 || r.Topic != k.spans[i-1].Topic {
			secret = newSecret()
		}
		walks[i] = keyWalk{span: r, index: uint32(i), secret: secret, partitions: k.partitions[r.Topic], next: unknown}
		r.latest = newOffsetSet()
	}
	return walks
}

// walkAll reads the keys. At a gap, the cleaner may just have removed the only record of a key in favor of one after the end. So the
// walks then go on to the new ends, for as long as they gain on the producers.
func (k *keySearch) walkAll(ctx context.Context, walks []keyWalk, table *keyTable) error {
	before, isLast := int64(math.MaxInt64), false
	for {
		err := k.walkOnce(ctx, walks, table)
		if err != nil || !slices.ContainsFunc(walks, func(w keyWalk) bool { return w.hasGap }) {
			return err
		}
		if isLast {
			failOutrun(walks)
			return nil
		}
		ends, err := k.newEnds(ctx)
		if err != nil {
			return err
		}
		var added int64
		for i, w := range walks {
			if w.err == nil && !w.isAtHorizon && ends[i] > w.End {
				added += ends[i] - w.End
				w.End = ends[i]
			}
		}
		isLast = added > before/2
		before = added
	}
}

// failOutrun fails the walks that have found the cleaner's gaps even among the newest records. Skipped records leave gaps, too.
func failOutrun(walks []keyWalk) {
	for i := range walks {
		w := &walks[i]
		if w.hasGap && w.err == nil && len(w.notes) == 0 {
			w.err = fmt.Errorf("%s is compacted faster than it is read, so keys may be missing: %w", w.TopicPartition, ErrCompacted)
		}
	}
}

// walkOnce runs the walks up to their ends. Many short ones run at a time, because a cluster's small reads share round trips.
func (k *keySearch) walkOnce(ctx context.Context, walks []keyWalk, table *keyTable) error {
	const shortOffsets = 2000
	all := int64(max(k.info.SmallReads, k.info.Readers))
	room := semaphore.NewWeighted(all)
	g, running := errgroup.WithContext(ctx)
	for i := range walks {
		w := &walks[i]
		weight := int64(1)
		if w.End-max(w.next, w.at.next) > shortOffsets {
			weight = all / int64(k.info.Readers)
		}
		if room.Acquire(running, weight) != nil {
			break
		}
		g.Go(func() error {
			defer room.Release(weight)
			return w.run(running, k.Search, table)
		})
	}
	return cmp.Or(g.Wait(), ctx.Err())
}

func newSecret() [2]uint64 {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	return [2]uint64{binary.LittleEndian.Uint64(b[:]), binary.LittleEndian.Uint64(b[8:])}
}

// run reads up to the end of the span. It begins at the log start, because a record before the selected ones can hide the same key in
// another partition. It returns an error if the search must end.
func (w *keyWalk) run(ctx context.Context, s *Search, table *keyTable) (fatal error) {
	w.hasGap = false
	if w.next == unknown && w.err == nil {
		w.next = w.at.next
		if w.partitions > 1 {
			w.next, w.err = w.LogStartOffset(ctx)
		}
	}
	if w.err == nil && w.next < w.End {
		s.progress.total.Add(w.End - w.next)
		const smallRecord = 128
		size := max(min(w.End-w.next, walkPart/smallRecord)*smallRecord, leastCut) // a cluster's reads share a window by these sizes
		s.walk(ctx, walk{span: *w.span, from: w.next, to: w.End, size: size, visit: w.hashBatch, ignoresSince: true}, func(j *job) bool {
			fatal = table.put(j.keys)
			w.notes = append(w.notes, j.notes...)
			w.err = j.err
			w.keyless += j.keyless
			w.hasGap = w.hasGap || j.hasGap
			w.isAtHorizon = j.isLast
			return fatal == nil && j.err == nil && !j.isLast
		})
		w.next = w.End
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
	j.keys = slices.Grow(j.keys, min(max(int(recs.Header.Count), 0), 1<<16)) // a damaged header may have any count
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

// ErrCompacted is returned if a record that was the newest of its key is gone. The cleaner removes one if its key gets another record.
var ErrCompacted = errors.New("read the topic again")

// scanLatest scans a part, and ends with ErrCompacted if it lacks a record.
func (j *job) scanLatest(ctx context.Context, part source.Part) {
	from, to, seen := j.only.From, j.only.From, 0
	if !j.s.isStrict { // a search reports deleted records anyway, but a file must stay one snapshot
		from = max(from, part.LogStart)
	}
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
	if gone := j.s.latest.countBetween(from, to) - seen; gone > 0 && j.err == nil {
		lacking := usertext.Count(gone, "record", "records")
		j.err = fmt.Errorf("%s lacks %s that compaction or retention has removed meanwhile: %w", j.s.TopicPartition, lacking, ErrCompacted)
	}
}

// latestWarnings tell what Options.Latest has left out.
func (s *Search) latestWarnings() []error {
	if s.keyless == 0 {
		return s.splitWarnings
	}
	return append(s.splitWarnings, fmt.Errorf("--latest left out %s without a key", usertext.Count(s.keyless, "record", "records")))
}
