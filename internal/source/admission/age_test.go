package admission

import (
	"errors"
	"testing"

	"klogfs/internal/source"
	"klogfs/logstore/format"
)

// An old record needs a newer one before it in its partition. The writer's own records count, although they may not be stored yet.
func TestAges(t *testing.T) {
	const expiry, old, fresh = 1_700_000_000_000, 1_600_000_000_000, 1_800_000_000_000
	topic := &fakeTopic{retained: []int{1}}
	r := topic.router()
	check := func(name string, want int, ages ...format.Age) {
		t.Helper()
		refused, err := r.CheckAges(expiry, ages)
		if err == nil {
			refused = -1
		}
		if refused != want || errors.Is(err, ErrRefused) != (want >= 0) {
			t.Errorf("%s: got %d, %v", name, refused, err)
		}
	}
	oldIn := func(partition int) format.Age { return format.Age{Partition: partition, Expired: old, Retained: -1} }
	check("busy", -1, oldIn(1))
	check("empty", 1, oldIn(1), oldIn(0))
	check("newer records after it", 0, format.Age{Partition: 0, Expired: old, Retained: fresh})
	check("after the refusal", 0, oldIn(0))
	check("a new record", -1, format.Age{Partition: 0, Expired: -1, Retained: fresh})
	check("after the new record", -1, oldIn(0))

	topic.awaitsRetention = true
	if _, err := r.CheckAges(expiry, []format.Age{oldIn(2)}); !errors.Is(err, format.ErrUnchecked) {
		t.Errorf("without the configuration: %v", err)
	}
	topic.awaitsRetention = false
	topic.err = source.ErrTimeout
	if _, err := r.CheckAges(expiry, []format.Age{oldIn(2)}); !errors.Is(err, format.ErrUnchecked) {
		t.Errorf("without an answer: %v", err)
	}
	r.w.Force = true
	check("forced", -1, oldIn(2))
}
