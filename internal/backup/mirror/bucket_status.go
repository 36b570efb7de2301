package mirror

import (
	"maps"
	"slices"
	"sync"
	"time"

	"klogfs/internal/source/status"
)

// committedView describes the bucket while the logs are ahead of it. It answers from copies, so also while replicas wait
// for the bucket. It is safe for concurrent use.
type committedView struct {
	// mu guards the fields below. Its holder takes no other lock.
	mu sync.Mutex
	// committed is the summary of the last state, and stored has its partitions.
	committed status.Summary
	stored    map[string]storedLog
	latest    observation
}

// storedLog is a log in the bucket.
type storedLog struct {
	end int64
	// complete is a time before which it has all records.
	complete time.Time
}

// observation is the status of the logs themselves.
type observation struct {
	logs           status.Status
	starts         map[string]int64
	bytesPerOffset float64
}

// resume begins with the last state of an earlier run.
func (v *committedView) resume(last *status.Status) {
	v.commit(last)
	v.committed = status.Summary{Updated: last.Updated, UpToDate: last.UpToDateAt(time.Now())} // counters begin with each run
}

// commit takes the status of a state that the bucket has now.
func (v *committedView) commit(s *status.Status) {
	stored := make(map[string]storedLog, len(s.Partitions))
	for name, p := range s.Partitions {
		stored[name] = storedLog{p.LogEndOffset, s.Updated.Add(-p.Duration())}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.committed = s.Summary
	v.stored = stored
}

func (v *committedView) lastCommitted() status.Summary {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.committed
}

// observe takes the status of the logs. The bucket is as complete as a log that hasn't changed since the last state.
func (v *committedView) observe(o observation) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if o.logs.Updated.Before(v.latest.logs.Updated) {
		return
	}
	v.latest = o
	for name, p := range o.logs.Partitions {
		log, known := v.stored[name]
		if !known || log.end == p.LogEndOffset {
			v.stored[name] = storedLog{log.end, o.logs.Updated.Add(-p.Duration())}
		}
	}
}

// status describes the bucket. An observation is outdated after some time.
func (v *committedView) status(outdated time.Duration) *status.Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := time.Now().Truncate(time.Millisecond)
	s := v.latest.logs
	s.Partitions = maps.Clone(s.Partitions)
	s.Lag = status.Lag{}
	for name, p := range s.Partitions {
		log := v.stored[name]
		if log.end != p.LogEndOffset || now.Sub(s.Updated) > outdated {
			p.Seconds = status.Seconds(now.Sub(log.complete))
		}
		spooled := max(p.LogEndOffset-max(log.end, v.latest.starts[name]), 0)
		p.Records += spooled
		p.Bytes += int64(float64(spooled) * v.latest.bytesPerOffset)
		p.LogEndOffset = log.end
		s.Partitions[name] = p
		s.Lag = addLag(s.Lag, p.Lag)
	}
	s.Updated = now
	s.Problems = slices.Clone(s.Problems)
	s.CaughtUp = s.CaughtUp && v.committed.CaughtUp
	s.UpToDate = v.committed.UpToDate
	s.CopiedBytes = v.committed.CopiedBytes
	s.SetAsideOffsets = v.committed.SetAsideOffsets
	return &s
}

// observe returns the status of the logs, and passes it to the view.
func (c *committer) observe() *status.Status {
	m := c.m
	s := m.logsStatus()
	o := observation{logs: *s, starts: make(map[string]int64, len(s.Partitions))}
	for r := range m.topics.Load().replicas {
		o.starts[r.name] = r.log.LogStartOffset()
	}
	o.bytesPerOffset = float64(m.copiedBytes.Load()) / float64(max(m.copiedOffsets.Load(), 1))
	c.view.observe(o)
	return s
}

// status is like Mirror.Status.
func (c *committer) status() *status.Status {
	s := c.view.status(2 * c.m.interval())
	s.Bucket = c.spoolStatus(c.view.lastCommitted().Updated)
	own := problems{}
	c.problems.addTo(own)
	for _, p := range own.sorted() {
		s.Problems = append(s.Problems, p.Error())
	}
	return s
}

func (c *committer) spoolStatus(lastCommit time.Time) *status.Bucket {
	now := c.spool.Status()
	return &status.Bucket{LastCommit: lastCommit, SpoolBytes: now.Used, SpoolLimitBytes: now.Limit}
}
