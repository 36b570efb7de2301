package remote

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/source"
	"klogfs/internal/source/fetched"
)

const (
	// windowTime is for about how long the fetches in flight may keep the network busy. Each of them has a time limit.
	windowTime = 1600 * time.Millisecond
	// wholeWindow is the weight of a fetch that would take windowTime.
	wholeWindow = 1 << 20
)

// searchWindow limits the fetches of all searches to what the network has recently brought. So it grows with each round trip, and
// shrinks on a slow network or under a quota. It always has room for fetched.Readers.
type searchWindow struct {
	// turn lets a fetch be weighed only when it is the next one.
	turn, room *semaphore.Weighted

	mu sync.Mutex
	// arrived is the size of all answers, and perSecond their rate in bytes.
	arrived   int64
	perSecond float64
	// slow is when the last slow answer has come.
	slow time.Time
}

func newSearchWindow() *searchWindow {
	return &searchWindow{turn: semaphore.NewWeighted(1), room: semaphore.NewWeighted(wholeWindow)}
}

// readInWindow is like readMaybeCaching, but first waits for room in the window.
func (p *Partition) readInWindow(ctx context.Context, offset int64, maxBytes int, caching source.Caching) (extent, error) {
	w := p.s.searchWindow
	weight, err := w.acquire(ctx, maxBytes)
	if err != nil {
		return extent{}, err
	}
	defer w.room.Release(weight)
	begun := time.Now()
	before, _ := w.state()
	c, err := p.readMaybeCaching(ctx, offset, maxBytes, caching)
	if isCached := c.fetched.Before(begun); !isCached {
		w.note(before, c.size, time.Since(begun))
	}
	return c, err
}

// state returns how many bytes have arrived, and how many may be in flight.
func (w *searchWindow) state() (arrived int64, size float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.arrived, max(w.perSecond*windowTime.Seconds(), 1)
}

// largestFetch returns the size up to which a fetch may ask for more than its reader needs now.
func (w *searchWindow) largestFetch() int {
	const least = 64 << 10
	_, size := w.state()
	return max(int(size)/fetched.Readers(), least)
}

func (w *searchWindow) acquire(ctx context.Context, bytes int) (weight int64, _ error) {
	if err := w.turn.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	defer w.turn.Release(1)
	_, size := w.state()
	weight = int64(wholeWindow * min(float64(bytes)/size, 1/float64(fetched.Readers())))
	return weight, w.room.Acquire(ctx, weight)
}

// note adds the answer to a fetch. before is what had arrived when that began, and the rate is that of all answers since.
//
// A quick fetch may have had few others beside it, so it can't lower the rate. Among slow ones, it can't raise it either, because most
// of their bytes have come before it began.
func (w *searchWindow) note(before, bytes int64, took time.Duration) {
	const shortest, quick = 20 * time.Millisecond, 250 * time.Millisecond
	w.mu.Lock()
	defer w.mu.Unlock()
	w.arrived += bytes
	rate := float64(w.arrived-before) / max(took, shortest).Seconds()
	switch {
	case took > quick:
		w.perSecond = rate
		w.slow = time.Now()
	case time.Since(w.slow) > windowTime:
		w.perSecond = max(w.perSecond, rate)
	}
}
