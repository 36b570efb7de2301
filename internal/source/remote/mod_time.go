package remote

import (
	"context"
	"errors"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
)

// ModTime returns when the store last saw the log grow. Until then it is the time of the newest record, once that is known.
func (p *Partition) ModTime() time.Time {
	switch log := p.state(); {
	case !log.modified.IsZero():
		return log.modified
	case log.hasEnd && log.start >= log.end: // it must not make the views of its topic look new
		return time.Unix(0, 0)
	}
	return p.s.started
}

func (l *logState) lacksModTime() bool { return l.modified.IsZero() && !l.isUndated }

// noteNewest notes the timestamp of the newest record. A clock that is ahead must not make later growth look older.
func (l *logState) noteNewest(timestamp int64) {
	if l.modified.IsZero() && timestamp >= 0 {
		l.modified = time.UnixMilli(min(timestamp, time.Now().UnixMilli()))
	}
}

// askModTime is like askModTimes, for one partition.
func (p *Partition) askModTime(ctx context.Context) {
	if log := p.state(); log.lacksModTime() {
		askLeaders(ctx, []*Partition{p}, false, p.s.askModTimes)
	}
}

// askModTimes asks a leader for the largest timestamps that are still needed. Before Kafka 3.0, only a fetch of the last batch tells.
func (s *Store) askModTimes(ctx context.Context, all *leaderLogs) {
	l := &leaderLogs{broker: all.broker}
	for i, p := range all.parts {
		if log := p.state(); log.lacksModTime() {
			r := all.replicas[i]
			r.Committed = false
			l.parts = append(l.parts, p)
			l.replicas = append(l.replicas, r)
		}
	}
	if len(l.parts) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timelimit.Of(time.Second))
	defer cancel()
	answers, _ := s.askEnds(ctx, l, cluster.MaxTimestamp) // each has the error
	for i, p := range l.parts {
		p.mu.Lock()
		if answers[i].Err == nil {
			p.log.noteNewest(answers[i].Timestamp)
		}
		p.log.isUndated = answers[i].Err == nil || errors.Is(answers[i].Err, source.ErrUnsupported)
		p.mu.Unlock()
	}
}
