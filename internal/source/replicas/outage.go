package replicas

import (
	"errors"
	"sync"
	"time"

	"klogfs/internal/source"
	"klogfs/logstore/layout"
)

// patience keeps a bucket that doesn't answer from holding up Metadata. Looks at the bucket run in the background, and
// whoever can do with the last result doesn't wait long for them.
type patience struct {
	limit time.Duration

	mu sync.Mutex
	// overdue is the number of running looks that have exceeded the limit.
	overdue int
}

const bucketPatience = 3 * time.Second

// A look is work of which one runs at a time. patience.mu guards it.
type look struct {
	// over is closed when the look has ended or is overdue. It is nil unless the look runs.
	over chan struct{}
}

// await starts a look unless it runs, and waits for it up to the limit. While another one is overdue, it doesn't wait:
// otherwise each partition would add to the time.
func (p *patience) await(l *look, work func()) {
	p.mu.Lock()
	if l.over == nil {
		l.over = make(chan struct{})
		go p.run(l, work)
	}
	over := l.over
	stalled := p.overdue > 0
	p.mu.Unlock()
	if !stalled {
		<-over
	}
}

func (p *patience) run(l *look, work func()) {
	late := make(chan struct{})
	timer := time.AfterFunc(p.limit, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.overdue++
		close(l.over)
		close(late)
	})
	work()
	inTime := timer.Stop()
	if !inTime {
		<-late
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if inTime {
		close(l.over)
	} else {
		p.overdue--
	}
	l.over = nil
}

var errNoAnswer = errors.New("the bucket hasn't answered yet")

// lastState returns the state of a log in a bucket. During an outage, that is the last known one. So the partition keeps
// its leader, and clients learn of the outage from their fetches.
func (l *Log) lastState() (source.LogState, error) {
	l.set.patience.await(&l.look, func() { _, _ = l.refresh(recent) }) // best has the error
	r := l.best.Load()
	known := l.known.Load()
	switch {
	case known != nil && (r.err == nil || errors.Is(r.err, layout.ErrUnavailable)):
		return known.LogState, nil
	case r.err != nil:
		return r.LogState, r.err
	}
	return r.LogState, errNoAnswer
}
