package mirror

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// firstPause is the time to wait after the first of some failures in a row.
const firstPause = 50 * time.Millisecond

// fetcher fetches the partitions that one broker leads.
type fetcher struct {
	m      *Mirror
	broker cluster.Broker
	wake   signal
	// These are the fetchers of the broker, of which this is one. See slow.go and backlog.go.
	*fetchers
	// assigned is the number of replicas that have this fetcher.
	assigned atomic.Int64
	// Only keepFetching uses these. The session has the partitions of the replicas that aren't held. begun is when the last fetch began.
	session  cluster.Session
	replicas map[cluster.Partition]*replica
	held     map[*replica]*hold
	begun    time.Time
	// behind has the replicas in the session for which the leader is known to have records.
	behind    map[*replica]bool
	writeback sync.WaitGroup

	// mu guards the fields below. Its holder takes no other lock.
	mu sync.Mutex
	// moved has the replicas that have come or gone since the last fetch.
	moved map[*replica]bool
	// unasked has the replicas that need the log end offset of their leader, with its epoch.
	unasked map[*replica]int32
	// answered is when the broker sent the last answers that were applied, and asked when their fetch began. err is the
	// error of the last fetch.
	asked, answered time.Time
	err             error
}

// fetchers are those of one broker. The fast one has all replicas that need no other.
type fetchers struct {
	fast, slow *fetcher
	helpers    [mostHelpers]*fetcher
}

// newFetcher returns the fast fetcher of a broker.
func newFetcher(m *Mirror, b cluster.Broker) *fetcher {
	all := new(fetchers)
	all.fast = all.newFetcher(m, b)
	all.slow = all.newFetcher(m, b)
	for i := range all.helpers {
		all.helpers[i] = all.newFetcher(m, b)
	}
	return all.fast
}

func (all *fetchers) newFetcher(m *Mirror, b cluster.Broker) *fetcher {
	return &fetcher{
		m: m, broker: b, fetchers: all, wake: newSignal(), session: m.cluster.NewSession(b),
		replicas: map[cluster.Partition]*replica{}, moved: map[*replica]bool{}, unasked: map[*replica]int32{},
		held: map[*replica]*hold{}, behind: map[*replica]bool{},
	}
}

// notice makes the fetcher look at a replica before the next fetch.
func (f *fetcher) notice(r *replica) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.moved[r] = true
}

func (f *fetcher) state() (answered time.Time, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.answered, f.err
}

func (f *fetcher) setState(answered time.Time, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err = err; err == nil {
		f.answered = answered
	}
}

func (f *fetcher) lastAsked() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.asked
}

// setApplied records that the answers to the last fetch, which came at a time, were applied.
func (f *fetcher) setApplied(answered time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.asked = f.begun
	f.answered = answered
	f.err = nil
}

// run runs all fetchers of the broker.
func (all *fetchers) run(ctx context.Context) {
	var others sync.WaitGroup
	others.Go(func() { all.slow.keepFetching(ctx) })
	for _, helper := range all.helpers {
		others.Go(func() { helper.keepFetching(ctx) })
	}
	all.fast.keepFetching(ctx)
	others.Wait()
}

func (f *fetcher) keepFetching(ctx context.Context) {
	defer f.writeback.Wait()
	defer f.m.closing.Go(f.session.Close)
	pauses := cluster.Backoff{First: firstPause, Most: 2 * time.Second}
	for ctx.Err() == nil {
		f.updateSession()
		var asking sync.WaitGroup
		asking.Go(func() { f.readLeaderEnds(ctx) }) // in the same round trip as the fetch
		f.releaseHeld()
		if len(f.replicas) == len(f.held) {
			asking.Wait()
			f.setState(time.Time{}, nil)
			sleep(ctx, f.idlePause(), f.wake)
			continue
		}
		f.begun = time.Now()
		before := f.m.clock.Now()
		answers, err := f.session.Fetch(ctx, f.m.fetchBytes())
		took := f.m.clock.Now().Sub(before)
		answered := time.Now()
		asking.Wait()
		wasSlow := took > slowFetch && len(f.behind) > 0
		switch {
		case err == nil:
			pauses.Reset()
			inVain := f.noteWaits(answers, took)
			f.apply(ctx, answers, answered)
			f.session.Recycle()
			f.separateSlow(ctx, wasSlow, inVain)
			f.shareBacklog(batchBytes(answers))
		case errors.Is(err, cluster.ErrThrottled): // no problem: the client waits, and reports the quota
			last, _ := f.state()
			f.setState(last, nil)
			f.m.pacing.Store(true)
			f.shareBacklog(0)
		case ctx.Err() == nil:
			f.setState(time.Time{}, err) // first, so that replicas that come later are compared, too
			f.updateSession()
			for _, r := range f.replicas {
				r.compareAgain()
				f.notice(r)
			}
			f.m.outdated.send()
			f.separateSlow(ctx, wasSlow, false) // the tier may take longer than the client waits
			sleep(ctx, pauses.Next(), nil)
		}
	}
}

func (f *fetcher) updateSession() {
	f.mu.Lock()
	moved := f.moved
	f.moved = map[*replica]bool{}
	f.mu.Unlock()
	for r := range moved {
		f.update(r)
	}
}

// update passes the position of a replica to the session.
func (f *fetcher) update(r *replica) {
	at, confirmed, ok := r.positionFor(f)
	delete(f.behind, r)
	if !ok && f.held[r] != nil {
		delete(f.held, r)
		r.setHeld(nil)
	}
	if f.held[r] != nil {
		f.session.Remove(r.id)
	} else if ok {
		f.replicas[r.id] = r
		f.session.Set(r.id, at)
		if r.isBehind(at) {
			f.behind[r] = true
		}
		if !confirmed {
			f.session.Reset() // silence would tell the replica nothing
		}
	} else if f.replicas[r.id] == r {
		delete(f.replicas, r.id)
		f.session.Remove(r.id)
	}
}

// apply passes the answers that have come at a time to their replicas, and waits until more may be fetched.
func (f *fetcher) apply(ctx context.Context, answers []cluster.Answer, now time.Time) {
	bytes := batchBytes(answers)
	release, err := f.m.bucket.reserve(ctx, bytes)
	if err != nil {
		if ctx.Err() == nil {
			f.setState(time.Time{}, err)
		}
		f.session.Reset() // the answers are lost
		sleep(ctx, time.Second, nil)
		return
	}
	if f.m.bucket != nil {
		f.holdBack(answers, now)
	}
	f.recordMissed(answers)
	var full atomic.Bool
	var g errgroup.Group
	g.SetLimit(32) // some answers need a sync
	for i := range answers {
		a, r := &answers[i], f.replicas[answers[i].Partition]
		g.Go(func() error {
			if partition.IsFull(r.apply(f, a, now)) {
				full.Store(true)
			}
			return nil
		})
	}
	_ = g.Wait() // the replicas have the errors
	release()
	f.startWriteback(answers)
	f.emptyOvertaken(ctx, answers)
	for i := range answers {
		f.update(f.replicas[answers[i].Partition])
	}
	f.setApplied(now)
	f.m.limit.Wait(ctx, bytes, func() { f.m.pacing.Store(true) })
	if full.Load() {
		// Fetching goes on, because its answers tell which records can be deleted.
		sleep(ctx, 2*time.Second, nil)
	}
}

// recordMissed records the offsets that replicas are about to skip, all with one write. If that fails, the answers
// get the error, so that nothing is skipped silently.
func (f *fetcher) recordMissed(answers []cluster.Answer) {
	missed := map[naming.TopicPartition]layout.OffsetRange{}
	var skipping []*cluster.Answer
	for i := range answers {
		if a, r := &answers[i], f.replicas[answers[i].Partition]; errors.Is(a.Err, cluster.ErrOutOfRange) {
			if offsets := r.missedBy(a); offsets.From < offsets.To {
				missed[r.log.TopicPartition()], skipping = offsets, append(skipping, a)
			}
		}
	}
	if len(missed) == 0 {
		return
	}
	if err := f.m.gate.pass(func() error { return f.m.store.RecordMissed(missed) }); err != nil {
		for _, a := range skipping {
			a.Err = err
		}
		return
	}
	for tp, offsets := range missed {
		f.m.missed.Add(offsets.To - offsets.From)
		f.m.missedTopics.Store(tp.Topic, nil)
		f.m.opts.Log.Warn("the cluster has deleted records before they were copied", slog.String("partition", tp.String()),
			slog.Int64("first-offset", offsets.From), slog.Int64("last-offset", offsets.To-1))
	}
}

func batchBytes(answers []cluster.Answer) (bytes int) {
	for i := range answers {
		bytes += len(answers[i].Batches)
	}
	return bytes
}

// mostFetchBytes is the size of the largest fetch.
const mostFetchBytes = 8 << 20

// brokers returns the number of brokers in the cluster, at least 1.
func (m *Mirror) brokers() int {
	if set := m.topics.Load(); set != nil {
		return max(set.brokers, 1)
	}
	return 1
}

// fetchBytes returns how much one fetch may return. The fetches from all brokers share some memory.
func (m *Mirror) fetchBytes() int {
	const shared, least = 24 << 20, 256 << 10
	brokers := m.brokers()
	bytes := min(max(shared/brokers, least), mostFetchBytes, m.limit.Burst())
	if m.bucket != nil { // so that a small spool takes the next answers while it uploads the last
		share := m.bucket.spool.Status().Limit / int64(4*brokers)
		return int(min(int64(bytes), max(share, 1)))
	}
	return bytes
}
