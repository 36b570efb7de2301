package selected

import (
	"context"
	"errors"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// MayHave reports whether a topic is shown, unless it is known not to exist. A pattern also matches the subjects of deleted topics.
func (s *Store) MayHave(ctx context.Context, topic string) bool {
	_, err := s.Topic(ctx, topic)
	return !errors.Is(err, logstore.ErrUnknownTopic) && !errors.Is(err, layout.ErrInvalidTopic)
}

// LookUpSchemas looks up the schemas of a partition's records, as a reader does, until isFound returns true. It reads the newest
// records, and then those that no earlier call has read.
func (s *Store) LookUpSchemas(ctx context.Context, tp naming.TopicPartition, isFound func() bool) error {
	const newest = 1000
	p, err := s.Partition(ctx, tp)
	if err != nil {
		return err
	}
	if err := p.AwaitTransactions(ctx); err != nil {
		return err
	}
	start, end, err := p.Bounds(ctx)
	if err != nil {
		return err
	}
	end = min(end, s.can.KnownEnd(p).Offset) // later records wait for an open transaction
	if next, ok := s.looked.Load(p.ID()); ok {
		start = max(start, min(next.(int64), end))
	}
	if _, err := s.lookUp(ctx, p, max(start, end-newest), end, isFound); err != nil || isFound() {
		return err
	}
	next, err := s.lookUp(ctx, p, start, end, isFound)
	s.looked.Store(p.ID(), next)
	return err
}

// lookUp is LookUpSchemas for a range of offsets. It returns how far it has got.
func (s *Store) lookUp(ctx context.Context, p source.Partition, from, to int64, isFound func() bool) (next int64, _ error) {
	partSize := func(*source.Scan) (int, error) { return 1 << 20, nil }
	scan := source.Scan{Log: s.can.WholeTopics.NewReader(p, source.SkipsCache), From: from, To: to, PartSize: partSize}
	schemas := p.Formatter(format.JSONL).Schemas
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	for r, err := range scan.Records(ctx, d) {
		switch {
		case batch.IsCorruption(err): // no reader gets its records
		case err != nil:
			return scan.From, err
		case schemas.HasID(r):
			_, _ = schemas.AppendKey(nil, r) // only the lookups count
			_, _ = schemas.AppendValue(nil, r)
			if isFound() {
				return scan.From, nil
			}
		}
	}
	return scan.From, nil
}
