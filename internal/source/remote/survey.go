package remote

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/view"
)

// surveyPartitions is how many partitions of a topic are surveyed together at most.
const surveyPartitions = 128

// survey asks the leader for the ends and the size of the log, in one round trip. If the last survey in the topic was for another
// partition, programs seem to go through the topic, so it also asks for the neighbors. It fetches no records. Its results only
// tell what is worth fetching, so it ignores errors.
func (p *Partition) survey(ctx context.Context) {
	parts := []*Partition{p}
	if last := p.topic.surveyed.Swap(p); last != nil && last != p {
		parts = p.neighbors()
	}
	ctx, cancel := context.WithTimeout(ctx, timelimit.Of(time.Second))
	defer cancel()
	askLeaders(ctx, parts, p.s.ReadsCommitted(), p.s.surveyLeader)
}

// neighbors returns the partitions with similar numbers and the same leader. Another broker may be down.
func (p *Partition) neighbors() []*Partition {
	p.s.catalog.mu.Lock()
	defer p.s.catalog.mu.Unlock()
	all := p.topic.parts
	first := int(p.tp.Partition) / surveyPartitions * surveyPartitions
	near := slices.Clone(all[first:min(first+surveyPartitions, len(all))])
	return slices.DeleteFunc(near, func(other *Partition) bool { return other.leader.ID != p.leader.ID })
}

// surveyUnlessEmpty is like surveyLeader. But after empty logs, a program probably goes through many idle topics. Then it first asks only
// for the ends, which is less than half the requests.
func (s *Store) surveyUnlessEmpty(ctx context.Context, l *leaderLogs) {
	areEmpty := func() bool {
		return !slices.ContainsFunc(l.parts, func(p *Partition) bool {
			log := p.state()
			return log.start < log.end || log.disk.bytes > 0
		})
	}
	defer func() { s.wasEmpty.Store(areEmpty()) }()
	if s.wasEmpty.Load() && areEmpty() {
		s.updateEnds(ctx, l)
		if areEmpty() {
			return
		}
	}
	s.surveyLeader(ctx, l)
}

func (s *Store) surveyLeader(ctx context.Context, l *leaderLogs) {
	var sizes map[naming.TopicPartition]int64
	var localStarts []cluster.End
	var wg sync.WaitGroup
	wg.Go(func() { sizes = s.logSizes(ctx, l.broker, l.replicas...) })
	wg.Go(func() { localStarts, _ = s.askEnds(ctx, l, cluster.EarliestLocal) }) // each has the error
	wg.Go(func() { s.askModTimes(ctx, l) })
	s.updateEnds(ctx, l)
	wg.Wait()
	for i, p := range l.parts {
		size, hasSize := sizes[p.tp]
		if !hasSize || l.logs[i].Err != nil || localStarts[i].Err != nil {
			continue
		}
		p.update(l.replicas[i], func(log *logState) {
			disk := diskSize{bytes: size, asked: time.Now(), start: log.start, localStart: localStarts[i].Offset, end: log.end}
			if !disk.isPartial() { // that needs the care of diskSize
				log.disk = disk
			}
		})
	}
}

// listedSize implements source.Abilities.ListedSize, for logs that are too large to be measured, but so small that their estimate
// is mostly spareBytes. Samples and a round trip would cost as much as reading such a log. It answers only the first stat
// of a text, so that a program that waits for a change sees it at once.
func (s *Store) listedSize(ctx context.Context, text source.Text) (int64, bool) {
	const textPerByte = 8
	t := text.(sourceText)
	p := t.p
	_, isIndexed := s.indexes.Get(t.key)
	if isIndexed || t.key.only != view.Everything() || !p.state().disk.isMedium() {
		return 0, false
	}
	if time.Since(p.state().disk.asked) > endAge {
		p.survey(ctx)
	}
	log := p.state()
	if !log.disk.isMedium() || time.Since(log.disk.asked) > endAge || p.Deleted() {
		return 0, false
	}
	_, err := t.prepare(ctx, log.start, log.end)
	return 2*(spareBytes+textPerByte*log.disk.bytes) + 1, err == nil
}

// isMedium reports whether listedSize is for a log. Deleted records may still be on the disk, so it takes them off.
func (d diskSize) isMedium() bool {
	const mostBytes = 16 << 20
	kept := float64(d.end-d.start) / math.Max(float64(d.end), 1)
	return kept*float64(d.bytes) > measuredBytes && d.bytes <= mostBytes && !d.isPartial()
}
