package cluster

import (
	"math"
	"time"

	"klogfs/batch"
)

// A leader forgets a producer when the newest record of its last batch is older than producer.id.expiration.ms. The record's
// own timestamp counts, not the time of the write. The leader then takes any sequence number: it stores a batch that is sent
// again a second time, and it stores a batch although it has refused the one before.
const (
	// usualExpiration is Kafka's default of a day, less a margin for clocks that differ and requests that take long.
	usualExpiration = 23 * time.Hour
	// leastExpiration is the shortest setting that klogfs allows for. Few users may read a broker's configuration.
	leastExpiration = time.Minute
)

// IsForgettable reports whether a leader with the default expiration may forget a producer whose last batch has a timestamp.
func IsForgettable(timestamp int64) bool { return isOlder(timestamp, usualExpiration) }

// IsRecent reports whether even a leader with a short expiration remembers a producer whose last batch has a timestamp.
func IsRecent(timestamp int64) bool { return !isOlder(timestamp, leastExpiration) }

func isOlder(timestamp int64, age time.Duration) bool {
	return timestamp <= time.Now().Add(-age).UnixMilli()
}

// ExpiresFrom returns the timestamp from which the expiration counts, at the earliest, if a batch is sent now. A topic with
// LogAppendTime replaces a timestamp in the future.
func ExpiresFrom(h *batch.Header) int64 { return min(h.MaxTimestamp, time.Now().UnixMilli()) }

// Idempotence has the rules of an idempotent producer for one partition (KIP-98). A leader that knows the producer stores its
// batches only in the order of their numbers, and acknowledges the last MostInFlight again without storing them. So a number
// must never be used for other records while the leader may have the first ones.
type Idempotence struct {
	// Next identifies the next batch.
	Next batch.Producer
	// acknowledged is when leader acknowledged the last batch. It is zero after a failure.
	acknowledged time.Time
	leader       Replica
}

// NextSequence returns the sequence number that follows a batch. It wraps around to 0.
func NextSequence(base, records int32) int32 { return (base + records) & math.MaxInt32 }

// IsLaterSequence reports whether a sequence number comes after another one that is near.
func IsLaterSequence(a, b int32) bool {
	distance := (a - b) & math.MaxInt32
	return distance > 0 && distance < math.MaxInt32/2
}

// Advance moves Next past a batch.
func (p *Idempotence) Advance(records int32) {
	p.Next.BaseSequence = NextSequence(p.Next.BaseSequence, records)
}

// NewEpoch begins the numbers anew (KIP-360). Once the leader has a batch of the new epoch, it refuses those of the old one.
// If no epoch is left, NewEpoch changes nothing and returns false.
func (p *Idempotence) NewEpoch() bool {
	if p.Next.Epoch >= math.MaxInt16-1 {
		return false
	}
	p.Next.Epoch++
	p.Next.BaseSequence = 0
	p.Failed()
	return true
}

// Acknowledged notes that a leader has stored a batch. It doesn't change Next.
func (p *Idempotence) Acknowledged(leader Replica) {
	p.acknowledged = time.Now()
	p.leader = leader
}

// Failed notes that a batch got an error. Nothing is known about the leader then.
func (p *Idempotence) Failed() { p.acknowledged = time.Time{} }

// WasJustKnown reports whether a leader knew the producer a moment ago. Only then may several batches be in flight.
// The leader can still forget it at any time, so the sender must notice a batch that is stored without the one before.
func (p *Idempotence) WasJustKnown(leader Replica) bool {
	return p.leader == leader && time.Since(p.acknowledged) < time.Second
}
