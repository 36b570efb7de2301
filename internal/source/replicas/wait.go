//nolint:revive // package source documents these methods
package replicas

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"klogfs/internal/source"
)

// poller looks for new records in the logs that another process writes. One goroutine does that for all waiting
// fetches, and only while there are any.
type poller struct {
	mu sync.Mutex
	// awaited has the number of waiting fetches for each log.
	awaited map[*Log]int
	running bool
	// changed is closed when any log gets another end. It is nil if nobody waits.
	changed chan struct{}
}

func (s *Set) Await(ctx context.Context, seen []source.SeenEnd) {
	const mostCases = 1024 // a select takes longer the more channels it has
	if s.writable() && len(seen) <= mostCases {
		awaitAppend(ctx, seen)
		return
	}
	s.poller.count(seen, 1)
	defer s.poller.count(seen, -1)
	for {
		changed := s.poller.next()
		if slices.ContainsFunc(seen, func(e source.SeenEnd) bool { return e.Log.(*Log).best.Load().End != e.End }) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// awaitAppend is Await for logs that this process writes.
func awaitAppend(ctx context.Context, seen []source.SeenEnd) {
	cases := []reflect.SelectCase{{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(ctx.Done())}}
	for _, e := range seen {
		log := e.Log.(*Log).files()
		cases = append(cases, reflect.SelectCase{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(log.Changed())})
		if log.EndOffset() != e.End {
			return
		}
	}
	reflect.Select(cases)
}

// count changes the number of fetches that wait for some logs.
func (p *poller) count(seen []source.SeenEnd, by int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.awaited == nil {
		p.awaited = map[*Log]int{}
	}
	for _, e := range seen {
		l := e.Log.(*Log)
		if p.awaited[l] += by; p.awaited[l] == 0 {
			delete(p.awaited, l)
		}
	}
	if len(p.awaited) > 0 && !p.running {
		p.running = true
		go p.run()
	}
}

// next returns a channel that is closed at the next change of any log.
func (p *poller) next() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	return p.changed
}

func (p *poller) notify() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

func (p *poller) run() {
	for pause := recent; ; {
		time.Sleep(pause)
		p.mu.Lock()
		logs := slices.Collect(maps.Keys(p.awaited))
		p.running = len(logs) > 0
		p.mu.Unlock()
		if len(logs) == 0 {
			return
		}
		begun := time.Now()
		pause = idlePause
		for _, l := range logs {
			every := l.pollInterval()
			_, _ = l.refresh(every) // the fetch gets the error when its time is over
			pause = min(pause, every)
		}
		// Thousands of logs must not keep a core busy.
		pause = max(pause, min(20*time.Since(begun), time.Second))
	}
}

const idlePause = 100 * time.Millisecond

// pollInterval returns the time between two looks at the log. It is longer if the last record is old.
func (l *Log) pollInterval() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return min(max(time.Since(l.changed)/50, recent), idlePause)
}
