package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search/match"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

// Options say what a search finds, and how it prints that.
type Options struct {
	Topics     source.Topics
	Partitions Partitions
	Offsets    Offsets
	// Group may be nil. It can't be combined with Offsets.
	Group *Group
	// Records are selected from the time Since up to, but not including, Until, in milliseconds since 1970. Without
	// bounds, these are math.MinInt64 and math.MaxInt64.
	Since, Until int64
	// Grace, if not nil, is how much the timestamps of a partition may be out of order. Then a partition ends at its first
	// record that is so long after Until, and a line is printed once all partitions are searched so far beyond it. Otherwise
	// each partition is searched up to its end, and each line waits for the next selected record of all partitions.
	Grace  *time.Duration
	Filter Filter
	// Format is that of the lines.
	Format format.Format
	// Schemas may be nil.
	Schemas format.Registry
	// Printer formats the records. If it is nil, they are only counted.
	Printer *Printer
	// Latest leaves only the newest record of each key before Until and Offsets.To, unless that is a tombstone. The other
	// options select among these records. It can't be combined with Follow.
	Latest bool
	// Tail, if not nil, leaves only so many of the selected records that exist at the start: the last ones.
	Tail *int64
	// Limit is the number of records after which the search ends, or 0 for all.
	Limit int64
	// Follow makes the search wait for new records, partitions and topics, until the clock shows Until plus Grace.
	Follow bool
	// SkipCorrupt skips damaged batches. Otherwise a partition ends at its first one.
	SkipCorrupt bool
	// Timeout is how long the search waits at its start for partitions that are unavailable.
	Timeout time.Duration
	// Memory limits the lines that wait for their turn, in bytes. 0 means DefaultMemory. One line may exceed that.
	Memory int64
	// Report is called with each problem that doesn't end the search.
	Report func(error)
}

// ErrIncomplete is returned if some partitions weren't searched to their end, or if a group that commits has missed
// records. The reasons were reported.
var ErrIncomplete = errors.New("some records can't be read")

// Search is a search that can be run once.
type Search struct {
	watcher *partitionWatcher
	info    source.Info
	opts    Options
	times   view.Selection
	// horizon is the timestamp at which a partition ends.
	horizon  int64
	skippers []match.Skipper
	readers  *semaphore.Weighted
	fetches  *fetchLimit
	budget   *Budget
	// isStrict is set for a Merger. A partition that can't be read ends its search.
	isStrict bool
	// cutsFetches is the result of gainsFromCutting.
	cutsFetches bool
	progress    progress
	// wanted is how many bytes of lines were printed, or are known to be wanted. It counts only if beginsSmall is set.
	wanted      atomic.Int64
	beginsSmall bool
	// longestRun is the length in bytes at which a run takes no more lines.
	longestRun int
	// These are for the current round. isUnordered is set if neither the output nor its end depends on single records.
	memory      *memory
	isUnordered bool
	// put takes the next lines. The caller must hold the lock of the output.
	put func(lines *Stretch) error

	// These belong to the goroutine of Run.
	out        *output
	positions  map[positionKey]*position
	found      int64
	incomplete bool
	// hasMissed is set if records were deleted before a group that commits has read them.
	hasMissed bool
	// isFull ends the output of a batch. hasBacklog is set if the last round has left records for later batches.
	isFull, hasBacklog bool
	// follows is set if another round will come. listing has the last report about all partitions.
	follows bool
	listing position
	// outageReported is when a follower last said that it waits for a bucket.
	outageReported time.Time
	// begun is when the first round began.
	begun        time.Time
	isFirstRound bool
	// skipped has the messages of reportSkipped.
	skipped map[string]bool
	// tracked has the positions that the Tracker knows. truncated is set once the log of one has lost records.
	tracked   map[naming.TopicPartition]*position
	truncated error
	// splitWarnings are about the keys that Latest has found in several partitions.
	splitWarnings []error
	// These count the records that Filter.Where and Latest had to leave out.
	failures                                   failures
	reportedFailures, reportedRowless, keyless int64
	warned                                     []error
}

// New returns a search that prints to out.
func New(from source.Source, opts Options, out io.Writer) *Search {
	opts.Memory = cmp.Or(opts.Memory, DefaultMemory)
	s := newSearch(from.Info(), opts, NewBudget(opts.Memory))
	s.watcher = newPartitionWatcher(from.Watch(opts.Topics), opts.Partitions)
	s.out = newOutput(out)
	return s
}

func newSearch(info source.Info, opts Options, budget *Budget) *Search {
	s := &Search{
		longestRun: math.MaxInt32,
		info:       info, opts: opts, budget: budget, times: view.Everything(), horizon: math.MaxInt64, skippers: opts.Filter.skippers(),
		readers: semaphore.NewWeighted(int64(info.Readers)), fetches: newFetchLimit(info),
		positions: map[positionKey]*position{}, tracked: map[naming.TopicPartition]*position{}, skipped: map[string]bool{},
	}
	s.put = s.write
	s.cutsFetches = s.gainsFromCutting()
	s.times.Since, s.times.Before = opts.Since, opts.Until
	if opts.Grace != nil {
		s.horizon = max(opts.Until, opts.Until+opts.Grace.Milliseconds()) // the sum may overflow
	}
	return s
}

// Run searches, and returns the number of records that it has printed or counted, also after an error.
func (s *Search) Run(ctx context.Context) (found int64, err error) {
	err = s.run(ctx)
	s.reportOutcome()
	for _, warning := range s.latestWarnings() {
		s.notify(warning)
	}
	err = cmp.Or(s.out.flush(), err)
	if err == nil && (s.incomplete || s.hasMissed && !s.opts.Follow) {
		err = ErrIncomplete
	}
	if s.isComplete() {
		s.found = s.opts.Limit // a count grows by many at a time
	}
	return s.found, err
}

func (s *Search) isComplete() bool { return s.isFull || s.reachesLimit(s.found) }

func (s *Search) reachesLimit(records int64) bool { return s.opts.Limit > 0 && records >= s.opts.Limit }

func (s *Search) run(ctx context.Context) error {
	s.checkClock()
	s.begun, s.isFirstRound = time.Now(), true
	parts, err := s.awaitPartitions(ctx)
	if err == nil {
		err = s.checkSelection()
	}
	for pause := leastPause; err == nil; {
		if err = s.round(ctx, parts); err != nil || !s.follows || s.incomplete || s.isComplete() || s.hasReachedTo(parts) {
			break
		}
		s.isFirstRound = false
		s.reportFailures(10) // Ctrl-C leaves no time for a report
		s.progress.following.Store(true)
		if s.hasBacklog {
			pause = 0
		}
		if err = cmp.Or(s.out.flush(), timelimit.Sleep(ctx, pause)); err == nil {
			begun := time.Now()
			parts, err = s.lookAgain(ctx)
			pause = PauseAfter(time.Since(begun))
		}
	}
	return err
}

// checkSelection returns an error if a topic or a partition that the user has named doesn't exist.
func (s *Search) checkSelection() error {
	all := s.watcher.all
	ofGroup := s.opts.Group != nil && s.opts.Group.ChoosesTopics
	if ofGroup && len(all) == 0 {
		return fmt.Errorf("the source has none of the topics of group %q, such as %s", s.opts.Group.Name, s.opts.Topics[0])
	}
	if !ofGroup {
		if err := checkFound(s.opts.Topics, all); err != nil {
			return err
		}
	}
	if len(all) == 0 {
		return nil
	}
	return s.opts.Partitions.check(all)
}

// The pause between two looks at the partitions is some times as long as a look takes, because there may be thousands.
const (
	leastPause, mostPause = 50 * time.Millisecond, 2 * time.Second
	pausePerLook          = 20
)

// PauseAfter returns how long a follower waits after a look that has taken some time.
func PauseAfter(look time.Duration) time.Duration {
	return min(max(pausePerLook*look, leastPause), mostPause)
}

// checkClock decides whether the next round is the last one. That one is like a search without Follow, so it doesn't
// leave out an unavailable partition without an error.
func (s *Search) checkClock() {
	end := s.opts.Until
	if s.opts.Grace != nil {
		end = s.horizon
	}
	s.follows = s.opts.Follow && time.Now().UnixMilli() < end
}

// lookAgain returns the partitions for a later round.
func (s *Search) lookAgain(ctx context.Context) ([]source.State, error) {
	s.checkClock()
	if lazy, ok := s.watcher.Watcher.(interface{ SkipLogEnds(bool) }); ok {
		lazy.SkipLogEnds(s.follows)
	}
	if !s.follows {
		return s.awaitPartitions(ctx)
	}
	parts, err := s.watcher.Logs(ctx)
	if errors.Is(err, layout.ErrUnavailable) {
		return nil, s.fail(ctx, &s.listing, err)
	}
	s.listing.reported = ""
	return parts, err
}

// awaitPartitions returns the partitions when all are available, or after the timeout. A follower waits for them later.
func (s *Search) awaitPartitions(ctx context.Context) ([]source.State, error) {
	if s.follows {
		return s.watcher.Logs(ctx)
	}
	return source.AwaitLogs(ctx, s.watcher, s.opts.Timeout)
}

// An UnknownTopicError is returned if a name or a pattern selects no partition.
type UnknownTopicError struct{ Name string }

// Error returns a message with the name.
func (e *UnknownTopicError) Error() string {
	if source.IsPattern(e.Name) {
		return fmt.Sprintf("no topic matches %q", e.Name)
	}
	return fmt.Sprintf("topic %q does not exist", e.Name)
}

// checkFound returns an *UnknownTopicError if a name or a pattern selects none of some partitions.
func checkFound(t source.Topics, parts []source.State) error {
	for i, name := range t {
		if !slices.ContainsFunc(parts, func(p source.State) bool { return t[i : i+1].Has(p.Topic) }) {
			return &UnknownTopicError{name}
		}
	}
	return nil
}
