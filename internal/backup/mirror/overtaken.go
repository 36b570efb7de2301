package mirror

import (
	"context"

	"klogfs/internal/kafka/cluster"
)

// overtaking is the state of a replica whose leader's log starts after the end of its own. All of its records must go before
// it can continue there. They take the same way as other deleted records, so that those are set aside that were deleted early.
type overtaking struct {
	// start is the leader's log start offset, from an answer until emptyOvertaken has seen it. Otherwise it is 0.
	start int64
	// err is the reason if the log couldn't be emptied the last time.
	err error
}

// emptyOvertaken empties the logs whose leaders have overtaken them according to some answers, all in one step.
func (f *fetcher) emptyOvertaken(ctx context.Context, answers []cluster.Answer) {
	overtaken := map[*replica]*cluster.Answer{}
	for i := range answers {
		a := &answers[i]
		if r := f.replicas[a.Partition]; a.Err != nil && r.isOvertaken() {
			overtaken[r] = a
			f.askForLeaderEnd(r, a.Asked.LeaderEpoch) // the size of the leader's log may explain the deletion
		}
	}
	if len(overtaken) == 0 {
		return
	}
	f.readLeaderEnds(ctx)
	if ctx.Err() != nil {
		return
	}
	for r, a := range overtaken {
		r.acceptOvertaking(a.Asked)
	}
	err := f.m.followLogStarts()
	for r := range overtaken {
		r.mu.Lock()
		r.overtaking.err = err
		r.mu.Unlock()
	}
}

func (r *replica) isOvertaken() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.overtaking.start > 0
}

// acceptOvertaking lets the leader's log start offset delete records, unless the log has changed since it was at a position.
func (r *replica) acceptOvertaking(at cluster.Position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.position() == at {
		r.leaderStart.Store(r.overtaking.start)
	}
	r.overtaking.start = 0
}
