package partition

import (
	"cmp"
	"slices"
)

// Candidate is the state of one of the replicas that the disks of several brokers have of a partition.
type Candidate struct {
	Log        *Log
	Usable     bool
	Start, End int64
	// Confirmed is like End, but without a last batch whose base offset may be damaged.
	Confirmed int64
	// Elected is the result of ElectedEpoch.
	Elected int32
}

// AsCandidate returns the state of a log as it was last read.
func AsCandidate(log *Log) Candidate {
	c := Candidate{Log: log, Start: log.LogStartOffset(), End: log.EndOffset()}
	c.Confirmed = min(log.ConfirmedEnd(), c.End)
	if log.CheckUsable() == nil {
		epoch, err := log.LeaderEpoch()
		c.Usable = err == nil
		c.Elected = ElectedEpoch(log, epoch, c.Confirmed)
	}
	return c
}

// ElectedEpoch returns the newest epoch of a log's checkpoint. Unlike its leader epoch, a flipped bit in a batch doesn't change that.
func ElectedEpoch(log *Log, leaderEpoch int32, confirmed int64) int32 {
	if log.Writable() { // an own store has no other replica
		return leaderEpoch
	}
	epochs, _ := log.ReadEpochs()
	if len(epochs) == 0 { // without them, only the batches tell
		return leaderEpoch
	}
	return EpochAt(epochs, confirmed)
}

// BestCandidate returns the index of the best replica, of which there must be one. It goes as an election does: by leader epoch, and
// then by length. A replica with an older epoch may be longer, but then its last records were never committed. Less doubt, less
// damage and a lower index break a tie.
func BestCandidate(all []Candidate) int {
	usable := func(c Candidate) int {
		if c.Usable {
			return 1
		}
		return 0
	}
	best := slices.MaxFunc(all, func(a, b Candidate) int {
		return cmp.Or(
			cmp.Compare(usable(a), usable(b)),
			cmp.Compare(a.Elected, b.Elected),
			cmp.Compare(a.sureEnd(all), b.sureEnd(all)),
			cmp.Compare(b.End-b.Confirmed, a.End-a.Confirmed),
			cmp.Compare(b.Start, a.Start),
			cmp.Compare(b.Log.CorruptBatches(), a.Log.CorruptBatches()))
	})
	return slices.Index(all, best)
}

// sureEnd returns the end of a replica without a last batch that follows a gap, if nothing else confirms the gap: a
// flipped bit in its base offset would look the same.
func (c Candidate) sureEnd(all []Candidate) int64 {
	end := c.Confirmed
	if end == c.End {
		return end
	}
	for _, other := range all {
		switch {
		case other.Log == c.Log || !other.Usable:
		case other.Confirmed > c.Confirmed:
			return c.Confirmed
		case other.Confirmed == c.Confirmed && other.End == c.End:
			end = c.End
		}
	}
	return end
}
