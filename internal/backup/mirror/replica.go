package mirror

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// replica is the copy of a partition.
type replica struct {
	m    *Mirror
	log  *partition.Log
	name string
	id   cluster.Partition
	// initial is set if the partition existed before the mirror first had to copy it, until the leader has sent its log.
	// What was deleted before isn't missed.
	initial atomic.Bool
	// leaderStart is the leader's log start offset, or 0 until it has answered.
	leaderStart atomic.Int64
	// deletedBefore is the leader's log start offset if the log began within a batch. The records of that batch below it
	// were deleted before they were copied.
	deletedBefore atomic.Int64
	// doubtedBelow is partition.DoubtedBelow of the log.
	doubtedBelow atomic.Int64

	// mu guards the fields below, and is held while the log changes.
	mu sync.Mutex
	// fetcher is nil while the partition isn't fetched. confirmed is set if its leader has accepted the position.
	fetcher     *fetcher
	leaderEpoch int32
	confirmed   bool
	comparison  comparison
	// verified is set if a replica that fetches by name has found its last batch in the leader's log.
	verified bool
	// stopped is set for good if the comparison has failed, also in an earlier run.
	stopped bool
	// skipped is the offset to fetch if the leader's log begins after the end of this one, else 0.
	skipped    int64
	overtaking overtaking
	// refilled is the time of the last append since the log was empty. It is zero once the log has caught up.
	refilled time.Time
	// firstAppend is when the log stopped being empty, if that was in this run.
	firstAppend time.Time
	progress
	pace pace
	// awaitedOffset is the highest offset that commits or states have waited for.
	awaitedOffset int64
	// sighted and held are for __consumer_offsets. held is set while its commits wait for records that can't be copied.
	sighted sighting
	held    error

	// err is the last of some failures in a row. The same leader is tried again at retry.
	err    error
	pauses cluster.Backoff
	retry  time.Time
}

// progress is what a replica knows about its lag.
type progress struct {
	// highWatermark is the leader's, or −1 until it has answered.
	highWatermark int64
	leaderEnd     leaderEnd
	// goal is the leader's end at goalTime. When the log has reached it, the present one is the next goal.
	goal     int64
	goalTime time.Time
	// caughtUp is set when the first goal was reached.
	caughtUp bool
	// complete is a time before which all records are in the log.
	complete time.Time
	// goalAsked and completeAsked are like goalTime and complete, but from when the fetch began, so they are never too late.
	goalAsked, completeAsked time.Time
}

// newReplica returns the replica with a log. complete is from the last run, or zero if it is unknown.
func newReplica(m *Mirror, log *partition.Log, topicID string, complete time.Time) *replica {
	if complete.IsZero() {
		complete = log.ModTime()
	}
	r := &replica{
		m: m, log: log, name: log.Name(), id: cluster.Partition{TopicID: layout.ParseUUID(topicID), Number: log.TopicPartition().Partition},
		progress: progress{highWatermark: -1, goal: math.MaxInt64, complete: complete},
		pauses:   cluster.Backoff{First: firstPause, Most: 30 * time.Second},
	}
	r.err = m.advise(log.CheckHistory(), backup.IsMadeUp(topicID))
	r.stopped = r.err != nil
	r.doubtedBelow.Store(partition.DoubtedBelow(log))
	return r
}

// assign passes the replica to the fetcher of its leader.
func (r *replica) assign(f *fetcher, leaderEpoch int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isAssigned := r.fetcher != nil && r.fetcher.fast == f
	switch {
	case r.isFinished():
	case leaderEpoch != r.leaderEpoch:
		r.leaderEpoch = leaderEpoch
		r.pace = pace{}
		r.moveTo(f)
	case isAssigned || time.Now().Before(r.retry):
	case r.isTiered():
		r.moveTo(f.slow)
		f.slow.wake.send()
	default:
		r.moveTo(f)
	}
}

// suspend takes the replica from its fetcher until it is assigned again.
func (r *replica) suspend(reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.moveTo(nil); !r.isFinished() {
		r.err = reason
	}
}

// moveTo sets the fetcher. The caller must hold mu.
func (r *replica) moveTo(f *fetcher) {
	r.complete, r.confirmed = r.completeAt(), false
	if r.fetcher != nil {
		r.fetcher.assigned.Add(-1)
		r.fetcher.notice(r)
	}
	if f != nil {
		f.assigned.Add(1)
		f.notice(r)
	}
	if r.fetcher = f; !r.isFinished() || r.stopped {
		r.forgetComparison()
	}
}

// isFinished reports whether this run fetches no more records. The caller must hold mu.
func (r *replica) isFinished() bool {
	return r.stopped || r.m.opts.Once && r.hasCaughtUp() && r.next() >= r.awaitedOffset
}

// hasCaughtUp is like caughtUp, but also asks for the records of copied commits. The caller must hold mu.
func (r *replica) hasCaughtUp() bool {
	committed := time.Duration(r.m.committed.Load())
	justBefore := r.m.started.Add(committed - time.Nanosecond) // a fetch may begin in the same tick of the clock
	return r.caughtUp && (r.hasCommits() || committed == 0 || r.hasAllAfter(justBefore))
}

// hasAllAfter reports whether the log has all that the leader had for a fetch that began after a time. The caller must hold mu.
func (r *replica) hasAllAfter(at time.Time) bool {
	return r.completeAsked.After(at) || r.confirmed && r.next() >= r.end() && r.fetcher.lastAsked().After(at)
}

func (r *replica) hasCommits() bool { return r.log.TopicPartition().Topic == naming.GroupsTopic }

// isWorthWaitingFor reports whether the replica hasn't caught up, but will probably do so soon.
func (r *replica) isWorthWaitingFor() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.caughtUp && r.m.mayEndSoon(r.problem())
}

// mayEndSoon reports whether a single run should wait for commits in spite of a problem, which may be nil.
func (m *Mirror) mayEndSoon(problem error) bool {
	const election = 30 * time.Second
	if problem == nil {
		return true
	}
	return cluster.IsTemporary(problem) && time.Since(m.started) < min(election, m.opts.Timeout/2)
}

// positionFor returns what a fetcher should fetch. ok is false if the replica isn't assigned to it.
func (r *replica) positionFor(f *fetcher) (at cluster.Position, confirmed, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.position(), r.confirmed, r.fetcher == f
}

// position returns what to fetch next. The caller must hold mu.
func (r *replica) position() cluster.Position {
	at := cluster.Position{Topic: r.log.TopicPartition().Topic, Offset: r.next(), LastEpoch: -1, LeaderEpoch: r.leaderEpoch, ByName: r.isByName()}
	if r.skipped > 0 {
		return at
	}
	if !r.isByName() { // the epochs of another topic with this name would look like an election
		at.LastEpoch = r.log.LastEpoch()
	}
	switch {
	case r.isEmpty():
	case r.comparison == notCompared:
		at.Peek = true
	case r.comparison == comparing:
		at.Offset--
	}
	return at
}

// next returns the offset to fetch next. The caller must hold mu.
func (r *replica) next() int64 { return max(r.skipped, r.log.EndOffset()) }

// apply follows an answer that a fetcher has received at a time, unless the answer is outdated.
func (r *replica) apply(f *fetcher, a *cluster.Answer, now time.Time) error {
	if a.Diverging != nil || a.Err != nil {
		r.m.truncating.RLock()
		defer r.m.truncating.RUnlock()
	}
	r.m.gate.Lock()
	defer r.m.gate.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fetcher != f || a.Asked != r.position() {
		return nil
	}
	r.complete, r.confirmed = r.completeAt(), false
	if a.Err == nil {
		r.leaderStart.Store(min(r.leaderStart.Load(), a.LogStart))
		r.highWatermark = a.HighWatermark
	}
	from := r.next()
	err := r.follow(a)
	sameHistory := a.Err == nil && r.comparison != comparing
	if r.isByName() {
		sameHistory = a.Err == nil && (err == nil || partition.IsFull(err)) && r.planComparison(a, from)
	}
	if sameHistory { // another history must not delete records
		r.leaderStart.Store(a.LogStart)
	}
	if err == nil && r.onlyCompared(a, from) {
		r.confirmed = true
		return nil // the next answer tells whether an earlier error has ended
	}
	switch r.err = r.m.advise(err, r.isByName()); {
	case partition.IsFull(r.err):
	case r.err != nil:
		r.retry = now.Add(r.pauses.Next())
		r.moveTo(nil)
		r.m.outdated.send()
	case a.Err == nil && a.Diverging == nil:
		r.pauses.Reset()
		r.confirmed = true
		r.initial.Store(false)
		r.advance(now)
	}
	return r.err
}

// advance updates the progress after an answer. The caller must hold mu.
func (r *replica) advance(now time.Time) {
	if !r.leaderEnd.isKnown() {
		return
	}
	next, end := r.next(), r.end()
	if next >= end || r.goalTime.IsZero() {
		r.goal, r.goalTime = end, now
		r.goalAsked = r.fetcher.begun
	}
	if next < r.goal {
		return
	}
	r.complete, r.goal, r.goalTime, r.refilled = r.goalTime, end, now, time.Time{}
	r.completeAsked = r.goalAsked
	r.goalAsked = r.fetcher.begun
	if !r.caughtUp {
		r.caughtUp = true
		r.m.steps.Add(1)
		r.m.advanced.send()
	}
	if r.isFinished() {
		r.moveTo(nil)
		r.m.advanced.send() // it may have caught up before, without the records of the last commits
		if r.hasCommits() && r.m.bucket == nil {
			r.m.committed.Store(int64(time.Since(r.m.started)))
			r.m.outdated.send() // the other topics may need more records now
		}
	} else if next >= end && !r.hasCaughtUp() {
		r.confirmed = false // commits have come since this fetch began, and the next one must not wait for records
	}
}

// completeAt is like complete, but knows that a partition without an answer is unchanged. The caller must hold mu.
func (r *replica) completeAt() time.Time {
	if r.confirmed && r.next() >= r.end() {
		if answered, _ := r.fetcher.state(); answered.After(r.complete) {
			return answered
		}
	}
	return r.complete
}

// problem returns the reason if the partition isn't being copied. The caller must hold mu.
func (r *replica) problem() error {
	if r.fetcher == nil {
		return r.err
	}
	_, err := r.fetcher.state()
	return cmp.Or(err, r.err, r.held, r.leaderEndProblem(), r.stalledProblem())
}

// status describes the replica, except for Missed and Error.
func (r *replica) status(now time.Time) (s status.Partition, caughtUp bool, problem error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s = status.Partition{LogEndOffset: r.log.EndOffset(), HighWatermark: r.highWatermark}
	if s.Records = max(r.end()-r.next(), 0); s.Records > 0 {
		s.Bytes = int64(float64(s.Records) * r.bytesPerOffset())
	}
	// A broker answers at once if a record arrives, so there is no lag while a fetch waits.
	if lag := now.Sub(r.completeAt()); s.Records > 0 || lag > time.Second {
		s.Seconds = status.Seconds(lag)
	}
	return s, r.hasCaughtUp(), r.problem()
}

// bytesPerOffset estimates the size of the next records from the newest ones, or from those of other partitions.
func (r *replica) bytesPerOffset() float64 {
	bytes, offsets := r.m.copiedBytes.Load(), r.m.copiedOffsets.Load()
	if segs := r.log.Segments(); segs[len(segs)-1].Size() > 0 {
		last := segs[len(segs)-1]
		bytes, offsets = last.Size(), last.Next()-last.Base
	}
	return float64(bytes) / float64(max(offsets, 1))
}
