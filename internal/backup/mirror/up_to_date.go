package mirror

import (
	"sync"
	"time"

	"klogfs/internal/source/status"
)

// upToDate keeps status.Summary.UpToDate. The time only advances when all partitions have caught up and are synced, so
// a run that fails or is still behind passes on the time of an earlier one. It is safe for concurrent use.
type upToDate struct {
	// mu guards the fields below. Its holder takes no other lock.
	mu sync.Mutex
	at time.Time
	// last is the status of the last run, until it was compared with the topics of this one.
	last *status.Status
	// forgotten is the time of the last call of forget.
	forgotten time.Time
}

// resume begins with the status of the last run.
func (u *upToDate) resume(last *status.Status) {
	u.last = last
	u.at = last.UpToDateAt(time.Now())
}

// lastRun returns the status of the last run. It must be called before checkCovers.
func (u *upToDate) lastRun() *status.Status {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.last
}

func (u *upToDate) get() time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.at
}

// advance takes the time of a survey, if it has one that still holds.
func (u *upToDate) advance(s *survey) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !s.complete.IsZero() && !s.begun.Before(u.forgotten) {
		u.at = s.complete.Truncate(time.Millisecond)
	}
}

// forget is called before the copy loses records that the cluster has.
func (u *upToDate) forget() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.at = time.Time{}
	u.forgotten = time.Now()
}

// checkCovers forgets the time of the last run if that doesn't hold for the first topics of this one: more topics are
// selected, or a partition has lost records. It must be called before records are fetched.
func (u *upToDate) checkCovers(set *topicSet) {
	u.mu.Lock()
	last := u.last
	u.last = nil
	u.mu.Unlock()
	if last != nil && !covers(last, set) {
		u.forget()
	}
}

func covers(last *status.Status, set *topicSet) bool {
	for name := range set.failed {
		if !last.Follows(name) {
			return false
		}
	}
	for r := range set.replicas {
		if !last.Follows(r.log.TopicPartition().Topic) || r.log.EndOffset() < last.Partitions[r.name].LogEndOffset {
			return false
		}
	}
	return true
}

// upToDateAt returns a time before which the log has all records, or zero if this run doesn't know one.
func (r *replica) upToDateAt() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.caughtUp {
		return time.Time{}
	}
	return r.completeAt()
}

// sync makes the records durable, and then counts them as up to date. A single run does that only if it succeeds.
// With a bucket, only a commit makes anything durable.
func (m *Mirror) sync() error {
	if m.bucket != nil {
		return nil
	}
	if m.opts.Once {
		return m.store.Sync()
	}
	before := m.survey(nil)
	err := m.store.Sync()
	if err == nil && before.unsaved == nil {
		m.upToDate.advance(before)
	}
	return err
}

// summaryOfDeleted returns the summary for the backup of a deleted topic, without its time and its lag.
func (m *Mirror) summaryOfDeleted(name string) status.Summary {
	sum := status.Summary{ClusterID: m.cluster.ID(), Keep: m.store.Keep(), Problems: []string{}}
	sum.Selection = &status.Selection{Include: []string{name}}
	sum.UpToDate = m.upToDate.get()
	return sum
}
