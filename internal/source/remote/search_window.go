package remote

import (
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/source/fetched"
)

const (
	// windowTime is for about how long the fetches in flight may keep the network busy. Each of them has a time limit.
	windowTime = 1600 * time.Millisecond
	// rateTime is about how long an answer counts for the rate.
	rateTime = windowTime / 4
	// wholeWindow is the weight of a fetch that would take windowTime.
	wholeWindow = 1 << 20
)

// searchWindow limits the fetches of all searches to what the network has recently brought. So it grows with each round trip, and
// shrinks on a slow network or under a quota. It always has room for fetched.Readers.
type searchWindow struct {
	// turn lets a fetch be weighed only when it is the next one.
	turn, room *semaphore.Weighted

	mu sync.Mutex
	// perSecond is the rate in bytes at the time of the last answer.
	perSecond float64
	answered  time.Time
}

func newSearchWindow() *searchWindow {
	return &searchWindow{turn: semaphore.NewWeighted(1), room: semaphore.NewWeighted(wholeWindow)}
}

// readInWindow is like readMaybeCaching, but first waits for room in the window.
func (p *Partition) readInWindow(ctx context.Context, offset int64, maxBytes int, skipsCache bool) (extent, error) {
	w := p.s.searchWindow
	weight, err := w.acquire(ctx, maxBytes)
	if err != nil {
		return extent{}, err
	}
	defer w.room.Release(weight)
	begun := time.Now()
	c, err := p.readMaybeCaching(ctx, offset, maxBytes, skipsCache)
	w.note(c.size, time.Since(begun))
	return c, err
}

func (w *searchWindow) acquire(ctx context.Context, bytes int) (weight int64, _ error) {
	if err := w.turn.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	defer w.turn.Release(1)
	w.mu.Lock()
	share := float64(bytes) / max(w.perSecond*windowTime.Seconds(), 1)
	w.mu.Unlock()
	weight = int64(wholeWindow * min(share, 1/float64(fetched.Readers())))
	return weight, w.room.Acquire(ctx, weight)
}

// note adds an answer to the rate.
func (w *searchWindow) note(bytes int64, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	kept := math.Exp(-time.Since(w.answered).Seconds() / rateTime.Seconds())
	w.perSecond = w.perSecond*kept + float64(bytes)/max(took, rateTime).Seconds()
	w.answered = time.Now()
}
