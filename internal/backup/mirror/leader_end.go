package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// errWithheld is the problem of a replica that has all records up to the high watermark, while the leader has more. The high
// watermark usually follows within milliseconds.
var errWithheld = cluster.Again(errors.New("the high watermark is behind the log end offset: " +
	"start the brokers whose replicas are out of sync, or lower the topic's min.insync.replicas"))

// leaderEnd is a log end offset of the leader that the copy must reach. A fetch only tells the high watermark. That
// stands still while too few replicas are in sync, and a new leader's may be below records that were acknowledged.
type leaderEnd struct {
	offset int64
	// latest is the last answer, which may be higher.
	latest int64
	// since is when offset was set, or zero if no leader has answered.
	since time.Time
	// asked is when the leader with epoch last answered. err is set if it has failed to since.
	asked time.Time
	epoch int32
	err   error
}

func (e *leaderEnd) isKnown() bool { return !e.since.IsZero() }

// needsLeaderEnd reports whether the leader with an epoch should be asked where its log ends.
func (r *replica) needsLeaderEnd(epoch int32) bool {
	const interval = 15 * time.Second
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.isFinished() && (r.leaderEnd.epoch != epoch || time.Since(r.leaderEnd.asked) > interval)
}

// setLeaderEnd applies the answer of the leader with an epoch.
func (r *replica) setLeaderEnd(epoch int32, end cluster.LogEnd) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e, now := &r.leaderEnd, time.Now()
	if e.err = end.Err; end.Err != nil {
		return
	}
	r.complete, e.asked, e.epoch = r.completeAt(), now, epoch
	e.latest = end.Offset
	if !e.isKnown() || !r.m.opts.Once && r.caughtUp && r.next() >= e.offset {
		e.offset, e.since = end.Offset, now
	} else {
		e.offset = min(e.offset, end.Offset) // later records don't count, but an election may have dropped some
	}
	if !r.caughtUp && r.confirmed { // only an answer lets it catch up
		r.confirmed = false
		r.fetcher.notice(r)
	}
}

// end returns the offset up to which the leader is known to have records. The caller must hold mu.
func (r *replica) end() int64 { return max(r.highWatermark, r.leaderEnd.offset) }

// leaderEndProblem returns the reason if the copy can't reach the leader's log end offset. The caller must hold mu,
// and the replica must have a fetcher.
func (r *replica) leaderEndProblem() error {
	switch e, next := &r.leaderEnd, r.next(); {
	case !e.isKnown():
		return e.err
	case r.confirmed && next >= r.highWatermark && next < e.offset && (r.m.opts.Once || time.Since(e.since) > grace):
		return fmt.Errorf("%s withholds the newest records: %w", r.fetcher.broker, errWithheld)
	}
	return nil
}

// askForLeaderEnd makes the fetcher ask where a log ends, beside the next fetch. The replica needn't be assigned to it.
func (f *fetcher) askForLeaderEnd(r *replica, epoch int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unasked[r] = epoch
}

func (f *fetcher) readLeaderEnds(ctx context.Context) {
	f.mu.Lock()
	replicas := f.unasked
	f.unasked = map[*replica]int32{}
	f.mu.Unlock()
	if len(replicas) == 0 {
		return
	}
	epochs := make(map[naming.TopicPartition]int32, len(replicas))
	for r, epoch := range replicas {
		epochs[r.log.TopicPartition()] = epoch
	}
	ends := f.m.cluster.LogEnds(ctx, f.broker, epochs)
	if ctx.Err() != nil {
		return
	}
	for r, epoch := range replicas {
		r.setLeaderEnd(epoch, ends[r.log.TopicPartition()])
	}
}

// leaderStarts returns status.Status.LogStarts.
func (m *Mirror) leaderStarts() map[string]int64 {
	starts := map[string]int64{}
	for r := range m.topics.Load().replicas {
		if start := r.leaderStart.Load(); start > r.log.LogStartOffset() {
			starts[r.name] = start
		}
	}
	return starts
}
