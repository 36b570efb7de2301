package remote

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/source/fetched"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

// This file implements source.WholeTopics. It announces no partition's text, which would take round trips and fetches for each.

func (s *Store) topicBounds(ctx context.Context, name string, _, isOpening bool) ([]source.Bounds, error) {
	t, err := s.topic(ctx, name)
	if err != nil {
		return nil, err
	}
	var parts []*Partition
	refreshes := isOpening
	err = s.retry(ctx, func(ctx context.Context) error {
		parts = t.partitions()
		ask := s.updateEnds
		if refreshes {
			ask = s.surveyUnlessEmpty
		}
		err := t.askBounds(ctx, parts, ask, refreshes)
		refreshes = true // finds new leaders for the next attempt
		return err
	})
	all := make([]source.Bounds, len(parts))
	for i, p := range parts {
		log := p.state()
		all[i] = source.Bounds{Partition: p, Start: min(log.start, log.end), End: log.end, Bytes: log.disk.bytes, Truncation: log.truncation}
	}
	return all, err
}

// askBounds tells the partitions where their logs start and end. If refreshes is set, it also makes sure that
// the topic has no others.
func (t *Topic) askBounds(ctx context.Context, parts []*Partition, ask func(context.Context, *leaderLogs), refreshes bool) error {
	var metadata errgroup.Group
	if refreshes {
		metadata.Go(func() error { return t.s.refresh(ctx, []string{t.name}) })
	}
	logs := askLeaders(ctx, parts, t.s.ReadsCommitted(), ask)
	switch err := metadata.Wait(); {
	case t.Deleted():
		return fmt.Errorf("%s: %w", t.name, layout.ErrDeleted)
	case err != nil && !errors.Is(err, logstore.ErrUnknownTopic): // other brokers have it
		return err
	case len(t.partitions()) > len(parts):
		return fmt.Errorf("%s has got partitions: %w", t.name, cluster.ErrAgain)
	}
	for i, log := range logs {
		if log.Err != nil {
			return fmt.Errorf("%s: %w", parts[i].Name(), log.Err)
		}
	}
	return nil
}

func (s *Store) newReader(of source.Partition, caching source.Caching) source.Reader {
	p := of.(*Partition)
	log := p.state()
	end := tree.End{TopicID: p.topic.incarnation, Partition: p.tp.Partition, Start: log.start, Offset: log.end, Truncations: log.truncations}
	f := s.newFetcher(p)
	f.caching = caching
	return fetched.NewCatalog(nil, s.budget).State(p.tp.Topic, end, f).Reader
}

// indexOf returns the index of a partition's own text.
func indexOf(ctx context.Context, log source.Bounds, f format.Format, only view.Selection) (*index, error) {
	return log.Partition.(*Partition).text(f, only).prepare(ctx, log.Start, log.End)
}

func offsetsOf(ctx context.Context, log source.Bounds, f format.Format, only view.Selection) (from, to int64, _ error) {
	if only == view.Everything() {
		return log.Start, only.To, nil
	}
	x, err := indexOf(ctx, log, f, only)
	if err != nil {
		return 0, 0, err
	}
	return x.first, x.only.To, nil
}

func textSize(ctx context.Context, log source.Bounds, f format.Format, only view.Selection) (int64, error) {
	x, err := indexOf(ctx, log, f, only)
	if err != nil {
		return 0, err
	}
	end := min(log.End, x.only.To)
	if err := x.measure(ctx, end, math.MaxInt64); err != nil {
		return 0, err
	}
	for {
		known, _ := x.measured()
		if known.partial > 0 { // a reader of the partition is within a large record
			err = x.measure(ctx, known.offset+1, math.MaxInt64)
		}
		switch {
		case err != nil:
			return 0, err
		case known.partial == 0:
			newer, err := x.sizeBetween(ctx, max(end, x.first), min(known.offset, x.only.To))
			return known.pos - newer, err
		}
	}
}

// sizeBetween returns the length of the text of some offsets.
func (x *index) sizeBetween(ctx context.Context, from, to int64) (int64, error) {
	if from >= to {
		return 0, nil
	}
	only := x.only
	only.From = from
	only.To = to
	part := x.p.newIndex(x.format, only, from)
	err := part.measure(ctx, to, math.MaxInt64)
	known, _ := part.measured()
	return known.pos, err
}

func unmeasured(ctx context.Context, logs []source.Bounds, f format.Format, only view.Selection, _ int64) (sum int64, _ error) {
	indexes := make([]*index, len(logs))
	g, finding := errgroup.WithContext(ctx)
	g.SetLimit(4 * fetched.Readers()) // a range of times takes round trips
	for i, log := range logs {
		g.Go(func() (err error) {
			indexes[i], err = indexOf(finding, log, f, only)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return 0, err
	}
	// A broker may not tell its sizes. Then samples of the longest log stand for all.
	var longest int
	offsets := make([]int64, len(logs))
	for i, x := range indexes {
		known, _ := x.measured()
		offsets[i] = max(min(logs[i].End, x.only.To)-known.offset, 0)
		if offsets[i] > offsets[longest] {
			longest = i
		}
	}
	sample := sync.OnceValues(func() (samples, error) { return indexes[longest].sample(ctx, logs[longest].End, len(samplePlaces)) })
	for i, x := range indexes {
		bytes := x.p.state().disk.perOffset() * float64(offsets[i])
		if bytes == 0 && offsets[i] > 0 {
			s, err := sample()
			if err != nil {
				return 0, err
			}
			bytes = s.logBytes(offsets[i])
		}
		sum += int64(bytes)
	}
	return sum, nil
}
