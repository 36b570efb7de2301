package cluster

import (
	"math"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// TestNumbers checks that sequence numbers wrap around to 0, and that epochs don't.
func TestNumbers(t *testing.T) {
	p := Idempotence{Next: batch.Producer{Epoch: math.MaxInt16 - 2, BaseSequence: math.MaxInt32 - 1}}
	p.Advance(5)
	if p.Next.BaseSequence != 3 {
		t.Errorf("the sequence number is %d, want 3", p.Next.BaseSequence)
	}
	first := p.NewEpoch()
	second := p.NewEpoch()
	if !first || second || p.Next != (batch.Producer{Epoch: math.MaxInt16 - 1}) {
		t.Errorf("two new epochs give %t, %t and %+v", first, second, p.Next)
	}
}

// TestKnownProducer checks that only the leader that has just stored a batch is taken to know the producer.
func TestKnownProducer(t *testing.T) {
	for name, test := range map[string]struct {
		pause time.Duration
		epoch int32
		known bool
	}{
		"at once":        {known: true},
		"after a pause":  {pause: time.Minute},
		"another leader": {epoch: 1},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			var p Idempotence
			p.Acknowledged(Replica{})
			<-time.After(test.pause)
			known := p.WasJustKnown(Replica{LeaderEpoch: test.epoch})
			if known != test.known {
				t.Errorf("%s: known is %t", name, known)
			}
		})
	}
}
