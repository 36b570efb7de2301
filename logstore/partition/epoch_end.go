package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"sort"

	"klogfs/logstore/layout"
)

// EpochEnd tells where a leader epoch ends (OffsetForLeaderEpochResponseData.EpochEndOffset).
type EpochEnd struct {
	// LeaderEpoch is the epoch, or −1 if it is unknown.
	LeaderEpoch int32
	// EndOffset is the offset after its last record, or −1 if it is unknown.
	EndOffset int64
}

// UnknownEpochEnd is returned for an epoch that the log doesn't know.
var UnknownEpochEnd = EpochEnd{LeaderEpoch: -1, EndOffset: -1}

// OffsetForLeaderEpoch is like FindEpochEnd, but logs an error and returns UnknownEpochEnd for it.
func (p *Log) OffsetForLeaderEpoch(epoch int32) EpochEnd {
	end, err := p.FindEpochEnd(epoch)
	if err != nil && !errors.Is(err, ErrRecovering) {
		p.Env.Log.Warn("can't read the leader epochs", slog.Any("cause", err))
	}
	return end
}

// FindEpochEnd returns the end of an epoch. If the log has no records of that epoch, it
// returns the end of the newest epoch before it (LeaderEpochFileCache.endOffsetFor).
func (p *Log) FindEpochEnd(epoch int32) (EpochEnd, error) {
	if !p.IsReady() {
		return UnknownEpochEnd, fmt.Errorf("%s: %w", p.Name(), ErrRecovering)
	}
	if !p.Env.Own {
		end := p.EndOffset()
		epochs, err := Retry(p, func() ([]layout.Epoch, error) { return p.brokerEpochs(end) })
		if err != nil {
			return UnknownEpochEnd, fmt.Errorf("find the end of leader epoch %d in %s: %w", epoch, p.Name(), err)
		}
		return endOfEpoch(epochs, epoch, end), nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return endOfEpoch(p.epochs, epoch, p.end.Load()), nil
}

// endOfEpoch returns where an epoch ends in a log that has these epochs and the end offset end.
func endOfEpoch(epochs []layout.Epoch, epoch int32, end int64) EpochEnd {
	higher := sort.Search(len(epochs), func(i int) bool { return epochs[i].Epoch > epoch })
	switch {
	case epoch < 0, len(epochs) == 0:
		return UnknownEpochEnd
	case epochs[len(epochs)-1].Epoch == epoch:
		return EpochEnd{epoch, end} // the newest one continues
	case higher == len(epochs):
		return UnknownEpochEnd
	case higher == 0:
		return EpochEnd{epoch, epochs[0].StartOffset} // its records were deleted
	}
	return EpochEnd{epochs[higher-1].Epoch, epochs[higher].StartOffset}
}

// LeaderEpoch returns the newest leader epoch, or 0 if the log has none. No batch below the end has a higher one.
func (p *Log) LeaderEpoch() (int32, error) {
	if !p.Env.Own {
		return p.brokerLeaderEpoch()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leaderEpoch(), nil
}

// LastEpoch returns the leader epoch of the last record of our own log, or −1 if it has none.
func (p *Log) LastEpoch() int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return EpochAt(p.epochs, p.EndOffset()-1)
}

// DivergesAt returns the offset from which on the leader doesn't have the records of this log
// (AbstractFetcherThread.getOffsetTruncationState). The argument tells where LastEpoch ends in the leader's log.
// Earlier records may differ, too: after a truncation, ask the leader again.
func (p *Log) DivergesAt(leader EpochEnd) int64 {
	end := p.EndOffset()
	for _, e := range []EpochEnd{leader, p.OffsetForLeaderEpoch(leader.LeaderEpoch)} {
		if e.EndOffset >= 0 {
			end = min(end, e.EndOffset)
		}
	}
	return end
}
