package remote

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"klogfs/internal/source"
	"klogfs/logstore/view"
)

// A file shows all that was committed before it was opened, so opening it takes a round trip. What its size and its first read
// will need goes into the cache during the same one. What was known about the log before tells what that is. If the log has
// changed much, more round trips follow.

const (
	// measuredBytes is the size up to which a log is fetched to be measured.
	measuredBytes = 2 * exactBytes
	// mostFirstBytes is how much of a log a first look may fetch.
	mostFirstBytes = 2 * aheadBytes
)

// firstLook brings the ends of the log up to date. It reports whether all that isn't measured is small, and was fetched.
func (t *Text) firstLook(ctx context.Context) (isSmall bool, err error) {
	p := t.p
	if t.key.only != view.Everything() {
		return false, p.boundsBeside(ctx, func() { p.askModTime(ctx) })
	}
	wasKnown := p.state().roundTrip > 0
	if !wasKnown {
		if err := p.boundsBeside(ctx, func() { p.survey(ctx) }); err != nil {
			return false, err
		}
	}
	plan := t.planLook(ctx)
	var first extent
	var fetchErr, sampleErr error
	var wg sync.WaitGroup
	wg.Go(func() { p.askModTime(ctx) })
	if plan.needsSamples {
		wg.Go(func() { sampleErr = t.sampleEarly(ctx) })
	}
	fetchTellsEnds := wasKnown && plan.bytes > 0 && p.fetchTellsEnds()
	if fetchTellsEnds || plan.bytes > 0 && plan.from < p.state().end {
		fetch := p.fetchHead
		if plan.isSmall && p.s.cache.limit >= 2*mostFirstBytes { // a smaller cache may not keep it
			fetch = p.fetchIntoCache
		}
		wg.Go(func() { first, fetchErr = fetch(ctx, plan.from, plan.bytes) })
	}
	if wasKnown && !fetchTellsEnds {
		err = p.boundsBeside(ctx)
	}
	wg.Wait()
	switch {
	case err != nil:
	case errors.Is(fetchErr, source.ErrTimeout): // another attempt would double the wait; other errors come again if they count
		err = fetchErr
	case errors.Is(sampleErr, source.ErrTimeout):
		err = sampleErr
	case fetchTellsEnds && !first.toldEnds:
		err = p.boundsBeside(ctx)
	}
	return plan.isSmall && first.size > 0 && first.next >= p.state().end, err
}

// boundsBeside calls Bounds, and some functions at the same time.
func (p *Partition) boundsBeside(ctx context.Context, others ...func()) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, f := range others {
		wg.Go(f)
	}
	_, _, err := p.Bounds(ctx)
	return err
}

// fetchTellsEnds reports whether a fetch can probably take the place of Bounds. Under a quota, it would have to wait.
func (p *Partition) fetchTellsEnds() bool {
	return p.s.fetchesByID.Load() && p.state().hasListedEnd && len(p.s.client.Quotas()) == 0
}

// fetchIntoCache is like fetch, but returns no batches.
func (p *Partition) fetchIntoCache(ctx context.Context, offset int64, maxBytes int) (extent, error) {
	c, err := p.fetch(ctx, offset, maxBytes, p.modeAt(offset))
	c.lease.release()
	c.batches = nil
	return c, err
}

// lookPlan says what a first look fetches: some bytes from an offset on, and samples.
type lookPlan struct {
	from                  int64
	bytes                 int
	isSmall, needsSamples bool
}

func (t *Text) planLook(ctx context.Context) lookPlan {
	p := t.p
	log := p.state()
	from := log.start
	if x := t.current(ctx); x != nil {
		known, _ := x.measured()
		from = max(from, known.offset)
	}
	last := cmp.Or(p.topic.fetchedLast.Load(), p).state()
	perOffset := cmp.Or(log.disk.perOffset(), log.perOffset, last.perOffset)
	if perOffset == 0 && from < log.end {
		return lookPlan{}
	}
	plan := lookPlan{from: p.firstUncached(from), isSmall: perOffset*float64(log.end-from) <= measuredBytes}
	const margin, newBytes = 1.1, 4 * stepBytes
	plan.bytes = int(min(margin*perOffset*float64(max(log.end-plan.from, 0))+newBytes, 2*mostFirstBytes))
	if plan.isSmall {
		plan.bytes = int(min(float64(plan.bytes), max(last.perSecond, scanBytes))) // the fetch has a time limit
		return plan
	}
	if wanted := p.topic.takeWanted(p); wanted < plan.bytes {
		plan.bytes = min(wanted, aheadBytes)
		plan.needsSamples = true
	}
	return plan
}

// firstUncached returns the first offset from one on that the cache doesn't have.
func (p *Partition) firstUncached(offset int64) int64 {
	for {
		found := p.s.cache.find(&p.cached, offset)
		if found == nil || p.mayBeCompacted(found.fetched) {
			return offset
		}
		offset = found.next
	}
}

// sampleEarly takes the samples for the ends that the log had when it was last asked.
func (t *Text) sampleEarly(ctx context.Context) error {
	log := t.p.state()
	x, err := (&Text{p: t.p, key: t.key}).prepare(ctx, log.start, log.end) // t must not keep an index with an old start
	if err == nil {
		_, err = x.sample(ctx, log.end, len(samplePlaces))
	}
	return err
}

// A readThrough says that a program has just read a partition up to its end. So it probably wants as much of the next partition
// that is opened, unlike head and tail.
type readThrough struct {
	p     *Partition
	bytes int
	at    time.Time
}

// noteEnd is called when a stream has reached the end of the log.
func (s *stream) noteEnd() {
	p := s.x.p
	if s.x.isWhole() && !s.lazy && s.fetched.done > exactBytes {
		bytes := min(2*s.fetched.done, int64(p.state().perSecond), mostFirstBytes)
		p.topic.readThrough.Store(&readThrough{p, int(bytes), time.Now()})
	}
}

// takeWanted returns how many bytes of a partition its next reader probably wants.
func (t *Topic) takeWanted(p *Partition) int {
	last := t.readThrough.Swap(nil)
	if last == nil || last.p == p || time.Since(last.at) > time.Second {
		return 0
	}
	return last.bytes
}
