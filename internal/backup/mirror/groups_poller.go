package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"klogfs/internal/base/lasting"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
)

// poller asks the coordinators for the offsets of the groups, while the mirror can't copy __consumer_offsets. It appends
// those that differ from the store's, so it needs no state of its own to continue.
type poller struct {
	m    *Mirror
	wake signal

	// Only run uses these.
	conditions  lasting.Tracker
	denied      *permissions
	deniedUntil time.Time
	held        map[groupPartition]heldOffset

	// writing guards log. It is also held while a topic is set aside, so that no offsets for it follow.
	writing sync.Mutex
	log     groupsLog

	// mu guards state. Its holder takes no other lock.
	mu    sync.Mutex
	state pollState
}

// pollState tells what the poller should do, and how far it is.
type pollState struct {
	// on is set while the poller has the store's __consumer_offsets. It changes only while writing is held.
	on bool
	// expectsGroups is set unless the cluster is known to have no __consumer_offsets.
	expectsGroups bool
	// wanted grows whenever earlier answers aren't enough. answered is its value at the start of the last complete poll.
	wanted, answered int
	// polled is when the last complete poll began.
	polled time.Time
	// readers is from the last complete poll, or nil. It is replaced, never changed.
	readers *status.Readers
	// err is the error of the last poll.
	err error
	// holds is set if offsets of the last poll wait for their records. held is the reason if these can't be copied.
	holds bool
	held  error
}

// isWaiting reports whether the mirror can't catch up without another poll.
func (s pollState) isWaiting() bool { return s.on && s.answered != s.wanted }

func newPoller(m *Mirror) *poller {
	return &poller{m: m, wake: newSignal(), log: groupsLog{store: m.store}}
}

func (p *poller) current() pollState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state
}

func (p *poller) change(f func(*pollState)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(&p.state)
}

// setOn passes the store's __consumer_offsets to the poller, or takes it back.
func (p *poller) setOn(on bool) {
	p.writing.Lock()
	defer p.writing.Unlock()
	p.log.logs = nil
	p.change(func(s *pollState) {
		s.on = on
		s.wanted++
		s.err = nil
		s.readers = nil
		s.holds = false
		s.held = nil
	})
}

// askAgain is called when the mirror has new topics, whose offsets the last poll has left out.
func (p *poller) askAgain() { p.change(func(s *pollState) { s.wanted++ }) }

// isWorthWaitingFor is like that of a replica.
func (p *poller) isWorthWaitingFor() bool {
	s := p.current()
	return s.isWaiting() && p.m.mayEndSoon(s.err)
}

func (p *poller) run(ctx context.Context) error {
	for pause := time.Hour; sleep(ctx, pause, p.wake); {
		before := p.current()
		if pause = p.m.interval(); !before.on || p.m.opts.Once && !before.isWaiting() || p.m.topics.Load() == nil {
			continue
		}
		poll := p.poll(ctx, before)
		if ctx.Err() != nil {
			break
		}
		p.report(before, poll)
		pause = max(pause, poll.pause())
		if len(p.held) > 0 && p.current().isWaiting() {
			p.awaitHeld(ctx, pause)
			pause = 0
		}
	}
	return ctx.Err()
}

// report publishes the result of a poll that has begun in a state.
func (p *poller) report(before pollState, poll *poll) {
	log := p.m.opts.notices()
	if cluster.LacksACL(poll.refused) { // groups are known to be missing, and somebody can change that
		log = p.m.opts.Log
	}
	if poll.refused != nil || poll.failed == nil {
		p.conditions.Report(log, slog.LevelWarn, "the mirror may lack consumer groups", poll.refused)
	}
	if p.m.opts.Once && p.m.bucket == nil && poll.failed == nil && poll.offsets > 0 {
		p.m.committed.Store(int64(time.Since(p.m.started)))
	}
	stored := p.storedPoll(poll.mark)
	held := p.heldProblem()
	p.change(func(s *pollState) {
		if !s.on { // the copy has begun during the poll, so no later poll would clear an error
			return
		}
		s.holds = len(p.held) > 0
		s.held = held
		s.err = poll.failed
		if s.err == nil {
			s.answered = stored.wanted
			s.polled = stored.begun
			s.readers = new(poll.readers)
		}
	})
	if before.isWaiting() && poll.failed == nil && stored.wanted == before.wanted {
		p.m.steps.Add(1)
		p.m.advanced.send()
		p.m.outdated.send() // in a single run, the topics may need more records now
	}
}

// poll asks for all groups once, and appends what has changed.
func (p *poller) poll(ctx context.Context, before pollState) *poll {
	if now := time.Now(); now.After(p.deniedUntil) {
		p.denied = &permissions{commits: map[string]error{}, members: map[string]error{}}
		p.deniedUntil = now.Add(retryDenied)
	}
	poll := newPoll(p.m, p.denied)
	poll.mark = pollMark{before.wanted, time.Now()}
	if listed := poll.askAll(ctx); listed == 0 && before.expectsGroups && poll.failed == nil {
		poll.refused = cmp.Or(poll.refused, fmt.Errorf("%w: if it has any, %s", errNoGroups, p.m.cluster.AllGroupsACL()))
	}
	if len(poll.changes) == 0 {
		p.held = nil
		return poll
	}
	answered := time.Now() // not earlier, so that a restore to a time never gets a later offset
	poll.confirm(ctx)
	if p.m.bucket != nil {
		p.holdBack(poll, answered)
	}
	p.writing.Lock()
	defer p.writing.Unlock()
	p.m.gate.Lock()
	defer p.m.gate.Unlock()
	if p.current().on {
		poll.dropSetAside()
		poll.failed = cmp.Or(p.log.appendAt(answered, poll.changes, true), poll.failed)
	}
	return poll
}

// retryDenied is the time after which a request is sent again that an ACL has denied.
const retryDenied = time.Minute

var errNoGroups = errors.New("the cluster lists no groups that the user may describe")

// isRefusal reports whether an error of a request about groups will stay. The records are worth copying without them.
func isRefusal(err error) bool {
	return cluster.LacksACL(err) || errors.Is(err, cluster.ErrUnsupported)
}
