package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"klogfs/internal/base/lasting"
	"klogfs/internal/base/usertext"
	"klogfs/internal/bucket/spool"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

const (
	// commitInterval is the time between two states if files change, and heartbeatInterval if they don't. Readers can
	// tell only by a recent state that the mirror runs.
	commitInterval    = 5 * time.Second
	heartbeatInterval = 20 * time.Second
)

// commitTask is the name of the committer in problems.
const commitTask = "commit"

// errRefilling is the reason if no state can be taken now.
var errRefilling = errors.New("groups would be ahead of the records")

// committer commits the states of a mirror to its bucket.
type committer struct {
	*Bucket
	m *Mirror
	// now asks for a commit at once. tidy and maintain are sent after each.
	now, tidy, maintain signal
	// caughtUp is closed when a state has caught up.
	caughtUp chan struct{}
	announce func()
	view     committedView
	// taking is set while a state is taken, which includes the wait for the gate, and sending while it is committed.
	taking, sending atomic.Bool
	// pastFirstCopy is set once the backup has, or has had, all that can be copied.
	pastFirstCopy atomic.Bool
	// failed is set when the mirror ends because of an error or a signal.
	failed atomic.Bool
	// problems has those of the bucket itself. No state has them: they are over by then.
	problems failures
	// Only one goroutine at a time commits, and uses conditions.
	conditions lasting.Tracker
}

func newCommitter(m *Mirror, b *Bucket, last *status.Status) *committer {
	c := &committer{Bucket: b, m: m, now: newSignal(), tidy: newSignal(), maintain: newSignal(), caughtUp: make(chan struct{})}
	c.announce = sync.OnceFunc(func() { close(c.caughtUp) })
	c.view.resume(last)
	c.pastFirstCopy.Store(hasPassedFirstCopy(last))
	return c
}

// run copies the cluster, and commits meanwhile and at the end.
func (c *committer) run(ctx context.Context) error {
	var guarding, committing sync.WaitGroup
	guarding.Go(func() { c.guard(&guardedMirror{committer: c, stop: ctx.Done()}, c.m.opts.Log) })
	defer guarding.Wait()
	defer c.abort(context.Canceled)

	copying, stop := context.WithCancel(ctx)
	detach := context.AfterFunc(c.alive, stop)
	defer detach()
	committing.Go(func() { c.commitRegularly(copying) })
	err := c.m.copyCluster(copying)
	stopped := errors.Is(err, context.Canceled)
	c.noteEnd(err)
	stop()
	committing.Wait()

	last := context.Cause(c.alive)
	if last == nil {
		last = c.commitLast(stopped)
	}
	switch {
	case last == nil:
		return err
	case errors.Is(last, spool.ErrOtherWriter): // what it has copied no longer matters
		return last
	case err == nil || stopped:
		return c.lackError(last)
	case c.alive.Err() != nil && errors.Is(err, context.Cause(c.alive)):
		return c.lackError(last)
	}
	return fmt.Errorf("%w; also, %w", err, c.lackError(last))
}

// noteEnd takes the reason why the mirror has stopped copying.
func (c *committer) noteEnd(reason error) {
	if reason != nil && !errors.As(reason, new(*finished)) {
		c.failed.Store(true)
	}
}

// lackError says what the bucket lacks if the last commit has failed.
func (c *committer) lackError(cause error) error {
	committed := c.view.lastCommitted()
	lacking := humanize.Bytes(uint64(c.m.copiedBytes.Load() - committed.CopiedBytes))
	if committed.Updated.IsZero() {
		return fmt.Errorf("the bucket has no backup yet, and lacks the %s that were copied: %w", lacking, cause)
	}
	return fmt.Errorf("the bucket lacks the %s that were copied after its last state, of %s: %w",
		lacking, committed.Updated.UTC().Format(time.RFC3339), cause)
}

// canTakeState reports whether the mirror knows the topics, and has the files for a restore.
func (c *committer) canTakeState() bool { return c.m.topics.Load() != nil && c.m.described.Load() }

// commitRegularly commits until the context ends. It completes a commit that has begun.
func (c *committer) commitRegularly(ctx context.Context) {
	taken := time.Now()
	for pause := commitInterval; ; {
		asked := false
		select {
		case <-ctx.Done():
			return
		case <-c.now:
			asked = true
		case <-time.After(pause):
		}
		pause = time.Second
		if !c.canTakeState() || !asked && !c.spool.Changed() && time.Since(taken) < heartbeatInterval {
			continue
		}
		at, err := c.commitWhenRefilled(ctx)
		if errors.Is(err, partition.ErrOffline) {
			c.abort(err)
		}
		if ctx.Err() != nil || c.alive.Err() != nil {
			return
		}
		c.report(commitTask, "can't take a state for the bucket, will try again", err)
		if err == nil {
			taken = at
			pause = commitInterval - time.Since(taken)
		}
	}
}

// report logs a problem when it begins and ends, and keeps it for the status.
func (c *committer) report(task, message string, err error) {
	c.problems.set(task, err)
	c.conditions.Report(c.m.opts.Log, slog.LevelWarn, message, err)
}

// commitWhenRefilled waits until no group is ahead, and commits. It returns the time of the state.
func (c *committer) commitWhenRefilled(ctx context.Context) (time.Time, error) {
	const task, waiting = "wait for records", "the bucket gets no new state until some partitions have been copied"
	defer c.report(task, waiting, nil)
	if _, overdue := c.m.refilling(); len(overdue) > 0 {
		c.narrow() // no state waits for these, but it shouldn't name them without a reason
	}
	for begun := time.Now(); ; {
		at, err := c.commit(true, true)
		if !errors.Is(err, errRefilling) || !sleep(ctx, c.m.interval()/5, nil) {
			return at, err
		}
		if time.Since(begun) > time.Second {
			c.narrow()
		}
		if time.Since(begun) > commitInterval {
			c.report(task, waiting, err)
		}
	}
}

func (c *committer) narrow() {
	c.report("compare the groups", "can't tell whether groups are ahead of new partitions", c.m.narrowRefills())
}

// commitLast commits the state of a mirror that has ended. After a signal, it gives up rather than leave groups ahead,
// because the cluster still has the records. After a failure, the cluster may be gone.
func (c *committer) commitLast(stopped bool) error {
	if !c.canTakeState() {
		return nil // the last state says more
	}
	if soon, overdue := c.m.refilling(); len(soon)+len(overdue) > 0 {
		c.narrow()
	}
	_, err := c.commit(false, stopped)
	return err
}

// commit takes a state and commits it. If strict is set, it returns errRefilling while logs are about to be refilled.
func (c *committer) commit(running, strict bool) (time.Time, error) {
	c.taking.Store(true)
	snapshot, s, err := c.snapshot(running, strict)
	c.taking.Store(false)
	if err := cmp.Or(err, c.checkClock()); err != nil {
		return time.Time{}, err
	}
	c.sending.Store(true)
	defer c.sending.Store(false)
	if err := c.spool.Commit(c.alive, snapshot); err != nil {
		c.abort(err) // it has tried for as long as that could help
		return time.Time{}, context.Cause(c.alive)
	}
	c.view.commit(s)
	if s.CaughtUp && (!running || !c.m.opts.Once) {
		c.announce()
	}
	c.tidy.send()
	c.maintain.send()
	return s.Updated, nil
}

// snapshot stops all changes, writes a status that describes the files exactly, and takes them.
func (c *committer) snapshot(running, strict bool) (snapshot *spool.Snapshot, _ *status.Status, _ error) {
	m := c.m
	m.gate.close()
	defer m.gate.open()
	if err := context.Cause(c.alive); err != nil { // changes have failed halfway
		return nil, nil, err
	}
	soon, overdue := m.refilling()
	if strict && len(soon) > 0 {
		return nil, nil, fmt.Errorf("%w of %s", errRefilling, usertext.Summary(soon))
	}
	if now := m.survey(nil); !m.opts.Once && now.unsaved == nil {
		m.upToDate.advance(now)
	}
	s := c.observe()
	if err := m.noteWhole(); err != nil {
		return nil, nil, err
	}
	s.Running = running
	s.Finished = !running && m.opts.Once && m.hasCaughtUp()
	s.Bucket = c.spoolStatus(s.Updated)
	if !running {
		s.Quotas.End()
	}
	if err := c.noteAhead(append(soon, overdue...)); err != nil {
		s.GroupsMayBeAhead = true
		s.Problems = append(s.Problems, err.Error())
	}
	if err := writeJSON(m.store, layout.MirrorStatusFile, s); err != nil {
		return nil, nil, err
	}
	err := m.store.Freeze(func() { snapshot = c.spool.Snapshot(false) })
	return snapshot, s, err
}

// noteAhead returns the problem of a state that hasn't waited for some logs, or nil if there are none.
func (c *committer) noteAhead(logs []string) (err error) {
	if len(logs) > 0 {
		err = fmt.Errorf("%s: groups may be ahead of the records until these have been copied", usertext.Summary(logs))
	}
	c.report("groups", "the bucket's states can't wait for some partitions", err)
	return err
}
