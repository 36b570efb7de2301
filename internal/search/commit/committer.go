package commit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
)

const (
	interval = time.Second
	// renewal is how often all offsets are committed again. Kafka expires those of a group without members.
	renewal = time.Hour
	// lastCommitWait is how long the last commit may take after a signal.
	lastCommitWait = 3 * time.Second
)

// SignalTime returns how long Print and Consume take after a signal, unless they are stuck in a system call.
func SignalTime() time.Duration { return timelimit.Of(signalWait + lastCommitWait) }

var errUncommitted = errors.New("the last records are not committed, so the next run repeats them")

type offsets = map[naming.TopicPartition]int64

// Options say for which group a search commits.
type Options struct {
	Groups source.GroupAdmin
	// Group has the offsets at which the search begins.
	Group *search.Group
	// Follows makes commits wait for a cluster that is away. Report gets a warning then.
	Follows bool
	Report  func(error)
}

// A SearchFunc searches with Options.Group, and prints to out.
type SearchFunc func(ctx context.Context, out io.Writer) error

// A committer commits offsets, unless somebody else has committed meanwhile.
type committer struct {
	Options

	// mu is held during a commit. It guards the fields below.
	mu sync.Mutex
	// committed has the offsets of the search's partitions, as far as they are confirmed.
	committed offsets
	// unconfirmed has those of commits that have failed, but may have taken effect.
	unconfirmed map[naming.TopicPartition][]int64
	renewed     time.Time

	// wasAway belongs to the goroutine that calls advance.
	wasAway bool
}

func newCommitter(opts Options) *committer {
	return &committer{Options: opts, committed: offsets{}, unconfirmed: map[naming.TopicPartition][]int64{}, renewed: time.Now()}
}

// withTimeToCommit returns a context that ends some time after the signal that ends ctx. A commit that a signal cuts short could
// overtake the last one.
func withTimeToCommit(ctx context.Context) (context.Context, context.CancelFunc) {
	committing, abandon := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(SignalTime(), abandon) })
	return committing, func() {
		stop()
		abandon()
	}
}

// mayTryAgain reports whether the result of a commit is an outage that a follower waits for. It warns when one begins.
func (c *committer) mayTryAgain(ctx context.Context, err error) bool {
	isAway := c.Follows && ctx.Err() == nil && (errors.Is(err, source.ErrTimeout) || errors.Is(err, syscall.ETIMEDOUT))
	if isAway && !c.wasAway {
		c.Report(fmt.Errorf("%w: trying again", err))
	}
	c.wasAway = isAway
	return isAway
}

// Start implements a part of search.Tracker. Its commit shows that the source takes commits, and that the group has no members.
func (c *committer) Start(ctx context.Context, starts offsets) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, err := c.groupOffsets(ctx)
	if err != nil {
		return err
	}
	for _, tp := range source.SortedPartitions(starts) {
		_, isKnown := c.committed[tp]
		if next, exists := now[tp]; exists && !isKnown && next != c.Group.Offsets[tp] {
			return c.movedError(tp, c.Group.Offsets[tp], next)
		}
	}
	if err := c.Groups.CommitOffsets(ctx, c.Group.Name, starts); err != nil {
		return c.explain(err)
	}
	maps.Copy(c.committed, starts)
	return nil
}

// advance commits those of some offsets that have changed, and renews all if that is due. If there are any, it first calls prepare.
func (c *committer) advance(ctx context.Context, delivered offsets, prepare func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.committed) == 0 {
		return nil
	}
	due := offsets{}
	renews := time.Since(c.renewed) >= renewal
	if renews {
		due = maps.Clone(c.committed)
	}
	for tp, next := range delivered {
		if next != c.committed[tp] || len(c.unconfirmed[tp]) > 0 {
			due[tp] = next
		}
	}
	if len(due) > 0 {
		if err := prepare(); err != nil {
			return err
		}
	}
	if err := c.checkUnchanged(ctx); err != nil {
		return err
	}
	if err := c.commit(ctx, due); err != nil {
		return err
	}
	if renews {
		c.renewed = time.Now()
	}
	return nil
}

// offsetOf returns the confirmed commit of a partition.
func (c *committer) offsetOf(tp naming.TopicPartition) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.committed[tp]
}

func (c *committer) commit(ctx context.Context, due offsets) error {
	if len(due) == 0 {
		return nil
	}
	err := c.Groups.CommitOffsets(ctx, c.Group.Name, due)
	for tp, next := range due {
		if err == nil {
			c.committed[tp] = next
			delete(c.unconfirmed, tp)
		} else if !slices.Contains(c.unconfirmed[tp], next) {
			c.unconfirmed[tp] = append(c.unconfirmed[tp], next)
		}
	}
	return c.explain(err)
}

// checkUnchanged returns an error if somebody else has changed an offset of the search's partitions. Kafka can't compare and commit in
// one step, so this misses a commit at the same moment.
func (c *committer) checkUnchanged(ctx context.Context) error {
	now, err := c.groupOffsets(ctx)
	if err != nil {
		return err
	}
	for _, tp := range source.SortedPartitions(c.committed) {
		switch next, exists := now[tp]; {
		case !exists:
			return fmt.Errorf("the offset of group %q for %s was deleted, perhaps with its topic: run the command again to read from the log start",
				c.Group.Name, tp)
		case next != c.committed[tp] && !slices.Contains(c.unconfirmed[tp], next):
			return c.movedError(tp, c.committed[tp], next)
		}
	}
	return nil
}

func (c *committer) groupOffsets(ctx context.Context) (offsets, error) {
	now, err := source.CommittedOffsets(ctx, c.Groups, c.Group.Name)
	if errors.Is(err, groups.ErrUnknownGroup) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the offsets of group %q: %w", c.Group.Name, err)
	}
	return now, nil
}

func (c *committer) movedError(tp naming.TopicPartition, from, to int64) error {
	return fmt.Errorf("somebody else has moved group %q from offset %d of %s to %d: if two runs have overlapped, check their "+
		"output, and give each one other partitions with -p; otherwise run the command again to go on from there", c.Group.Name, from, tp, to)
}

// explain says what to do about the error of a commit, which may be nil.
func (c *committer) explain(err error) error {
	switch {
	case errors.Is(err, partition.ErrOffsetOutOfRange):
		return fmt.Errorf("group %q is beyond the end of a log, as after a restore: %w: move it with klogfs groups --reset-offsets", c.Group.Name, err)
	case errors.Is(err, source.ErrActiveGroup):
		return fmt.Errorf("%w, or give another group", err)
	case errors.Is(err, partition.ErrReadOnly):
		return fmt.Errorf("%w: commits need a cluster, a writable mount or a store", err)
	}
	return err
}
