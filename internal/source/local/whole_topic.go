package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/base/location"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// This file implements source.WholeTopics.

func (s *Store) topicBounds(ctx context.Context, topic string, stable, isOpening bool) ([]source.Bounds, error) {
	if err := s.Can.CheckComplete(topic); err != nil {
		return nil, err
	}
	w := watcher{store: s, topics: source.Topics{topic}}
	h, err := s.holding(ctx, topic)
	if err != nil {
		return nil, err
	}
	parts := h.Present
	if len(parts) == 0 {
		return nil, cmp.Or(w.checkPresent(), fmt.Errorf("%s: %w", topic, logstore.ErrUnknownTopic))
	}
	all := make([]source.Bounds, len(parts))
	shown := make([]source.State, len(parts))
	var g errgroup.Group
	g.SetLimit(s.readers())
	for i, p := range parts {
		shown[i].TopicPartition = p.TopicPartition()
		g.Go(func() (err error) {
			all[i], err = s.boundsOf(ctx, p, stable, isOpening)
			return err
		})
	}
	err = g.Wait()
	for _, log := range w.addIgnored(shown) {
		err = cmp.Or(err, log.Err)
	}
	return all, cmp.Or(w.checkPresent(), err, checkWhole(h))
}

func (s *Store) boundsOf(ctx context.Context, p *logstore.Partition, stable, isOpening bool) (source.Bounds, error) {
	err := p.AwaitReady(ctx)
	if err == nil && isOpening {
		err = p.Refresh()
	}
	if err == nil {
		err = p.AwaitTransactions(ctx)
	}
	if err != nil {
		return source.Bounds{}, fmt.Errorf("%s: %w", p.Name(), err)
	}
	log := p.Log
	truncation := log.LastTruncation()
	end, err := readableEnd(log, !isOpening, stable || log.IsResumed())
	if errors.Is(err, partition.ErrLost) && end > 0 && s.SkipsCorrupt() {
		err = nil
	}
	return source.Bounds{Partition: localPartition{p}, Start: log.LogStartOffset(), End: end, Bytes: log.Bytes(), Truncation: truncation}, err
}

func newReader(p source.Partition, _ source.Caching) source.Reader {
	return dirLog{p.(localPartition).Log}
}

func offsetsOf(ctx context.Context, log source.Bounds, _ format.Format, only view.Selection) (from, to int64, err error) {
	if only.Since < 0 {
		return log.Start, only.To, nil
	}
	from, err = newReader(log.Partition, source.SkipsCache).OffsetForTime(ctx, only.Since)
	switch {
	case errors.Is(err, layout.ErrNoRecord):
		return log.End, only.To, nil
	case batch.IsCorruption(err): // the reader will come across the damage
		return log.Start, only.To, nil
	}
	return from, only.To, err
}

// textSize prefers the view without an end, which has probably been measured before.
func textSize(ctx context.Context, log source.Bounds, f format.Format, only view.Selection) (int64, error) {
	p := log.Partition.(localPartition)
	if knownEnd(p).Offset == log.End {
		size, err := p.Partition.Select(f, only).SizeContext(ctx)
		if err != nil || knownEnd(p).Offset == log.End {
			return size, err
		}
	}
	only.To = log.End
	size, err := p.Partition.Select(f, only).SizeContext(ctx)
	if end := knownEnd(p).Offset; err == nil && end >= 0 && end < log.End {
		return 0, partition.ErrEndFell
	}
	return size, err
}

func unmeasured(ctx context.Context, logs []source.Bounds, f format.Format, only view.Selection, most int64) (sum int64, _ error) {
	for _, log := range logs {
		bytes, err := log.Partition.(localPartition).Partition.Select(f, only).Unmeasured(ctx, max(most-sum, 0))
		if err != nil {
			return 0, err
		}
		sum += bytes
	}
	return sum, nil
}

func textPerByte(of source.Partition, f format.Format) float64 {
	p := of.(localPartition)
	if location.IsBucket(p.LogDir()) {
		return 0
	}
	return p.Partition.Select(f, view.Everything()).TextPerByte()
}
