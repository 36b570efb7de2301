package topictext

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/base/lru"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// ErrTooLarge is returned if finding the size or a position would read more of the logs than a mount allows.
var ErrTooLarge = errors.New("the topic is too large to find its size or its end: read it from its start, read a range such as " +
	"time/-5m.., or read follow for new records; --grace ends a range of times early, and --exact-sizes lifts the limit")

// Options are those of a mount.
type Options struct {
	Source *source.WholeTopics
	Info   source.Info
	// MostJump is how many bytes of the logs one read may pass to get to its position.
	MostJump int64
	// Grace, if not nil, ends a range of times in each partition, as cutoff.Narrow does.
	Grace *time.Duration
	// AwaitWriters is called before each snapshot of a topic.
	AwaitWriters func(ctx context.Context, topic string) error
	// WarnOfLatest is told what the state of a topic leaves out.
	WarnOfLatest func(topic string, warning error)
	Log          *slog.Logger
}

// Texts makes the texts of a mount. They share their memory, so that it doesn't grow with their number.
type Texts struct {
	Options
	budget    *search.Budget
	cache     *cache
	scheduler *scheduler
	// opened counts the texts that have a reader.
	opened atomic.Int64
	// damaged has the IDs of the first partitions of the topics in which a merge has skipped damage.
	damaged sync.Map
	// states has the last one of each topic, by the ID of its first partition. walks limits how many are being found.
	states lru.Cache[uint32, *state]
	walks  *semaphore.Weighted
}

// New returns the texts of a mount.
func New(opts Options) *Texts {
	return &Texts{
		Options: opts, budget: search.NewBudget(search.DefaultMemory), cache: newCache(), scheduler: newScheduler(),
		states: lru.NewShared[uint32, *state](statesMemory), walks: semaphore.NewWeighted(mostWalks),
	}
}

// shareOf returns how much of some memory each open text may use.
func (all *Texts) shareOf(bytes int64) int64 { return bytes / max(all.opened.Load(), 1) }

// A Text is the selected records of a topic. It is safe for concurrent use.
type Text struct {
	all    *Texts
	first  source.Partition
	format format.Format
	times  view.Selection
	// isLatest is set if it has only the newest record of each key.
	isLatest bool
	// latest is nil until the first snapshot.
	latest atomic.Pointer[snapshot]
	// numbering is 0 until somebody asks for it.
	numbering atomic.Uint64

	// mu guards the fields below, and is held during a whole call. It is a channel, so that a canceled caller can stop waiting.
	mu chan struct{}
	// readers counts the open files. isClosed is set after the last one.
	readers       int
	isClosed      bool
	logs          []log
	firstSnapshot *snapshot
	// state is nil until a text with isLatest is opened or measured.
	state *state
	size  size
	index index
	// roundEnds are those that the index hasn't reached.
	roundEnds []roundEnd
	// merge is nil unless one runs. idle stops it if lastRead is long ago.
	merge    *merge
	idle     *time.Timer
	lastRead time.Time
	// current is the piece in which the last read has ended, or nil. It must outlast the cache: if records were removed meanwhile,
	// it couldn't be merged again.
	current *piece
}

// Text returns a new text of the topic of a partition. It holds no memory for records unless it is open.
func (all *Texts) Text(first source.Partition, f format.Format, times view.Selection) *Text {
	return &Text{all: all, first: first, format: f, times: times, mu: make(chan struct{}, 1)}
}

func (t *Text) topic() string { return t.first.TopicPartition().Topic }

// lock locks mu, unless the context ends or the text is closed.
func (t *Text) lock(ctx context.Context) error {
	select {
	case t.mu <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	if t.isClosed {
		t.unlock()
		return fs.ErrClosed
	}
	return nil
}

// lockAlways locks mu for a caller that must not fail.
func (t *Text) lockAlways() { t.mu <- struct{}{} }

func (t *Text) unlock() { <-t.mu }

// open adds a reader, which gets all records that exist now. It returns fs.ErrClosed if the last one has gone.
func (t *Text) open(ctx context.Context) error {
	if err := t.lock(ctx); err != nil {
		return err
	}
	defer t.unlock()
	err := t.refresh(ctx, true)
	if errors.Is(err, source.ErrTimeout) && t.readers > 0 { // tail -F would take the file for gone, and then start over
		err = nil
	}
	if err == nil {
		err = t.fixState(ctx)
	}
	if err != nil {
		return err
	}
	t.addRoundEnd(0)
	if t.readers == 0 {
		t.all.opened.Add(1)
	}
	t.readers++
	return nil
}

// close removes a reader.
func (t *Text) close() {
	t.lockAlways()
	defer t.unlock()
	t.readers--
	if t.readers > 0 {
		return
	}
	t.isClosed = true
	t.all.opened.Add(-1)
	t.stopMerge()
	t.setCurrent(nil)
	t.all.cache.removeAll(t)
}
