package mirror

import (
	"context"
	"fmt"
	"time"

	"klogfs/internal/kafka/cluster"
)

// A read from tiered storage delays the whole answer of a broker. It also takes the partition's whole limit from that of the
// request, even if it then returns nothing. So each broker has a second fetcher, for its slow partitions.

const (
	// slowFetch is the duration of a fetch after which the leader is asked for tiers, once in tierCheck for each partition.
	slowFetch = 200 * time.Millisecond
	tierCheck = 15 * time.Second
	// slowWait is how long a partition must be fetched in vain to count as slow, and stalledWait to count as a problem.
	slowWait    = time.Second
	stalledWait = 15 * time.Second
)

// errStalled is the problem of a replica whose leader has more records, but sends neither these nor an error.
var errStalled = cluster.Again(fmt.Errorf("%w; with tiered storage, raise remote.fetch.max.wait.ms", errSilent))

// pace is what a replica knows about how fast its leader sends records.
type pace struct {
	// localStart is the first offset that isn't only in tiered storage, as of the time located.
	localStart int64
	located    time.Time
	// waited is how long the replica has been fetched in vain. The pauses for a quota or for Options.Rate don't count.
	waited time.Duration
}

// isBehind reports whether the leader is known to have records at a position.
func (r *replica) isBehind(at cluster.Position) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	end := r.highWatermark
	if end < 0 {
		end = r.leaderEnd.offset
	}
	return !at.Peek && at.Offset < end
}

// isTiered reports whether the next fetch reads from tiered storage. The caller must hold mu.
func (r *replica) isTiered() bool { return r.position().Offset < r.pace.localStart }

// stalledProblem returns errStalled or nil. The caller must hold mu.
func (r *replica) stalledProblem() error {
	if r.pace.waited >= stalledWait && r.position().Offset < r.highWatermark {
		return errStalled
	}
	return nil
}

// noteWaits adds the duration of a fetch to the replicas that are behind, if it has served none of them. Otherwise the others
// only wait for their turn.
func (f *fetcher) noteWaits(answers []cluster.Answer, took time.Duration) (inVain bool) {
	inVain = len(f.behind) > 0
	for i := range answers {
		a := &answers[i]
		if len(a.Batches) == 0 && a.Err == nil && a.Diverging == nil && a.Asked.Offset < a.HighWatermark {
			continue
		}
		r := f.replicas[a.Partition]
		inVain = inVain && !f.behind[r]
		r.mu.Lock()
		r.pace.waited = 0
		r.mu.Unlock()
	}
	if !inVain {
		return false
	}
	for r := range f.behind {
		r.mu.Lock()
		r.pace.waited += took
		r.mu.Unlock()
	}
	return true
}

// separateSlow moves replicas to and from the slow fetcher after a fetch. wasSlow is set if existing records took long.
func (f *fetcher) separateSlow(ctx context.Context, wasSlow, inVain bool) {
	if f == f.slow {
		for _, r := range f.replicas {
			f.handOver(r, f.fast, func() bool { return !r.isTiered() && r.pace.waited == 0 })
		}
		if inVain && len(f.replicas) > 1 {
			f.session.Reorder()
		}
		return
	}
	if !wasSlow && !inVain {
		return
	}
	f.findTiers(ctx)
	explained := false
	for r := range f.behind {
		moved := f.handOver(r, f.slow, r.isTiered)
		explained = explained || moved
	}
	if explained || !inVain {
		return
	}
	for r := range f.behind {
		f.handOver(r, f.slow, func() bool { return r.pace.waited >= slowWait })
	}
}

// findTiers asks the leader which records of the replicas that are behind are only in tiered storage.
func (f *fetcher) findTiers(ctx context.Context) {
	var unknown []cluster.Partition
	for r := range f.behind {
		r.mu.Lock()
		if time.Since(r.pace.located) > tierCheck {
			r.pace.located = time.Now()
			unknown = append(unknown, r.id)
		}
		r.mu.Unlock()
	}
	for id, start := range f.session.LocalStarts(ctx, unknown) {
		r := f.replicas[id]
		r.mu.Lock()
		r.pace.localStart = start
		r.mu.Unlock()
	}
}

// handOver passes a replica to another fetcher of the broker if a condition holds. That is called with the replica's mu.
func (f *fetcher) handOver(r *replica, to *fetcher, condition func() bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fetcher != f || r.hasCommits() || !condition() { // held commits belong to their fetcher
		return false
	}
	comparison := r.comparison
	verified := r.verified
	r.moveTo(to)
	if f.mayKeepComparison(to) {
		r.comparison = comparison
		r.verified = verified
	}
	r.pace.located = time.Time{}
	to.wake.send()
	return true
}

// mayKeepComparison reports whether a replica that has just moved to another fetcher can do without another comparison. That may
// need the slow tier again. No broker has restarted since an answer that has just come, and the other fetcher notices a later restart.
func (f *fetcher) mayKeepComparison(to *fetcher) bool {
	answered, _ := f.state()
	_, failure := to.state()
	mayBeTiered := f == f.slow || to == f.slow
	return mayBeTiered && failure == nil && time.Since(answered) < time.Second
}
