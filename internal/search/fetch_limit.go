package search

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/source"
)

// readerBytes is the size from which a part takes the whole place of one reader.
const readerBytes = 2 << 20

// fetchLimit limits the parts that are being read, or wait for a core. A source that puts small reads into shared requests needs
// many of them to fill a round trip, so parts count by their size.
type fetchLimit struct {
	bytes *semaphore.Weighted
	all   int64
	// least is how much a small part counts.
	least int64
	// excess is the size of the largest recent part that was larger than asked for, because a source can't cut a batch.
	excess atomic.Int64
	// turn lets a part be weighed only when it is the next one, because excess changes while it waits.
	turn *semaphore.Weighted
}

func newFetchLimit(info source.Info) *fetchLimit {
	all := int64(info.Readers) * readerBytes
	l := &fetchLimit{bytes: semaphore.NewWeighted(all), all: all, turn: semaphore.NewWeighted(1)}
	l.least = all / int64(max(info.SmallReads, info.Readers, 1))
	l.excess.Store(readerBytes)
	return l
}

// acquire waits until a part of some size may be read. The caller must release the weight. While several merges share
// their memory, each gets a fraction of its limit.
func (l *fetchLimit) acquire(ctx context.Context, size, merges int64) (weight int64, _ error) {
	if err := l.turn.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	defer l.turn.Release(1)
	weight = min(max(size, l.excess.Load(), l.least), readerBytes)
	weight = min(weight*merges, l.all)
	return weight, l.bytes.Acquire(ctx, weight)
}

func (l *fetchLimit) release(weight int64) { l.bytes.Release(weight) }

// note notes how many bytes a read has asked for, and how many it has got.
func (l *fetchLimit) note(asked, got int64) {
	excess := l.excess.Load() * 3 / 4
	if got > asked {
		excess = max(excess, got)
	}
	l.excess.Store(excess)
}
