package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/source/fetched"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// Watch implements source.Source.
func (s *Store) Watch(topics source.Topics) source.Watcher {
	return &watcher{s: s, catalog: fetched.NewCatalog(topics, s.budget), listed: map[string]*Topic{}}
}

type watcher struct {
	s       *Store
	catalog *fetched.Catalog
	// listed has the topics of the last listing. That keeps them up to date with one request, not one for each.
	listed map[string]*Topic
	// skipsWaiting saves a follower the requests for source.State.LogEnd.
	skipsWaiting bool
}

// Logs implements source.Watcher.
func (w *watcher) Logs(ctx context.Context) ([]source.State, error) {
	names, err := w.catalog.Names(func() ([]string, error) {
		clear(w.listed)
		for _, t := range w.s.topics(ctx) {
			w.listed[t.name] = t
		}
		return slices.Collect(maps.Keys(w.listed)), nil
	})
	if err != nil {
		return nil, err
	}
	var parts []*Partition
	for _, name := range names {
		t, err := w.listed[name], error(nil)
		if t == nil || t.Deleted() {
			t, err = w.s.topic(ctx, name)
		}
		switch {
		case err == nil:
			parts = append(parts, t.partitions()...)
		case !errors.Is(err, logstore.ErrUnknownTopic):
			return nil, fetched.UnavailableIf(err, source.ErrTimeout)
		}
	}
	all := make([]source.State, len(parts))
	ends := w.s.endsAndWaiting
	if w.skipsWaiting {
		ends = w.s.ends
	}
	for i, end := range ends(ctx, parts) {
		all[i] = w.catalog.State(parts[i].tp.Topic, end, w.s.newFetcher(parts[i]))
	}
	return all, nil
}

// SkipLogEnds lets the next calls of Logs leave out the offsets that wait for open transactions, or have them again.
func (w *watcher) SkipLogEnds(skips bool) { w.skipsWaiting = skips }

// ends returns an End for each of some partitions, which must be sorted by topic. It sends two requests to each leader,
// however many partitions that has.
func (s *Store) ends(ctx context.Context, parts []*Partition) []tree.End {
	logs := askLeaders(ctx, parts, s.ReadsCommitted(), s.updateEnds)
	ends, failed := make([]tree.End, len(parts)), map[string]bool{}
	for i, p := range parts {
		state := p.state()
		ends[i] = tree.End{TopicID: p.topic.incarnation, Partition: p.tp.Partition, Start: state.start, Offset: state.end, Truncations: state.truncations}
		if err := logs[i].Err; err != nil {
			ends[i].Error, ends[i].Temporary, failed[p.tp.Topic] = err.Error(), cluster.IsTemporary(err), true
		}
	}
	if len(failed) > 0 {
		ctx, cancel := timelimit.WithTimeout(ctx, timelimit.Of(firstPatience))
		defer cancel()
		_ = s.refresh(ctx, slices.Collect(maps.Keys(failed))) // finds new leaders for the next call
	}
	return ends
}

// updateEnds asks a leader where its logs start and end, and tells the partitions.
func (s *Store) updateEnds(ctx context.Context, l *leaderLogs) {
	before := make([]logState, len(l.parts))
	for i, p := range l.parts {
		before[i] = p.state()
	}
	starts := make(chan []cluster.End)
	go func() {
		answers, _ := s.askEnds(ctx, l, cluster.Earliest) // each has the error
		starts <- answers
	}()
	asked := time.Now()
	ends, _ := s.askEnds(ctx, l, cluster.Latest)
	took := time.Since(asked)
	for i, p := range l.parts {
		if ends[i].Err == nil {
			ends[i].Err = p.checkNotShorter(ctx, l.replicas[i], before[i].end, ends[i].Offset)
		}
		if errors.Is(ends[i].Err, layout.ErrDeleted) {
			ends[i].Err = fmt.Errorf("%s was created again: %w", p.tp.Topic, cluster.ErrAgain)
		}
	}
	l.noteEnds(ctx, <-starts, ends, took)
}

// topicEnds is like ends, for the partitions that a topic has now.
func (s *Store) topicEnds(ctx context.Context, name string) ([]tree.End, error) {
	if t := s.catalog.topic(name); t != nil {
		t.check(ctx, 0) // it may have new partitions, or may have been created again
	}
	t, err := s.topic(ctx, name)
	if err != nil {
		return nil, err
	}
	return s.endsAndWaiting(ctx, t.partitions()), ctx.Err()
}

// noteEnds tells the partitions where their logs start and end, and how long the leader has taken to say so.
func (l *leaderLogs) noteEnds(ctx context.Context, starts, ends []cluster.End, took time.Duration) {
	const atOnce = 8
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i, p := range l.parts {
		r, log := l.replicas[i], l.logs[i]
		note := func(state *logState) {
			state.start = max(state.start, starts[i].Offset)
			state.raiseEnd(ends[i].Offset)
			state.hasListedEnd = r.LeaderEpoch >= 0
			state.noteRoundTrip(took)
		}
		if log.Err = cmp.Or(ends[i].Err, starts[i].Err); log.Err != nil || p.update(r, note) {
			continue
		}
		g.Go(func() error { // the leader is new, so first check whether its log was truncated
			if log.Err = p.followLeader(ctx, r); log.Err == nil && !p.update(r, note) {
				log.Err = errReplaced(r)
			}
			return nil
		})
	}
	_ = g.Wait() // the logs have the errors
}

// knownEnd implements source.Abilities.KnownEnd.
func knownEnd(p source.Partition) source.KnownEnd {
	state := p.(*Partition).state()
	return source.KnownEnd{Offset: state.end, Truncation: state.truncation}
}

// pollEnds implements source.Abilities.PollEnds. It asks each leader by itself, so that one that is down delays no other.
func (s *Store) pollEnds(parts []source.Partition) {
	const interval = 150 * time.Millisecond
	byLeader := map[int32][]*Partition{}
	s.catalog.mu.Lock()
	for _, p := range parts {
		p := p.(*Partition)
		byLeader[p.leader.ID] = append(byLeader[p.leader.ID], p)
	}
	s.catalog.mu.Unlock()
	for leader, led := range byLeader {
		if _, isAsked := s.polled.LoadOrStore(leader, nil); isAsked {
			continue
		}
		go func() {
			defer s.polled.Delete(leader)
			next := time.After(interval)
			s.ends(s.ctx, led)
			<-next
		}()
	}
}
