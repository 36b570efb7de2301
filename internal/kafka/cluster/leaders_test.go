package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
)

func TestLeaderInMetadata(t *testing.T) {
	broker := Broker{ID: 1, Address: "b:1"}
	m := Metadata{Brokers: map[int32]Broker{1: broker}, Topics: map[string]Topic{
		"t":      {ID: naming.FormatUUID([16]byte{7}), Leaders: []Leader{{ID: -1}, {ID: 1, Epoch: 3}}},
		"hidden": {Err: ErrDenied},
	}}
	want := Replica{Partition: Partition{TopicID: [16]byte{7}, Number: 1}, Topic: "t", Broker: broker, LeaderEpoch: 3}
	if got, err := m.Leader(naming.TopicPartition{Topic: "t", Partition: 1}); got != want || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
	for tp, want := range map[naming.TopicPartition]error{
		{Topic: "t"}: ErrNoLeader, {Topic: "t", Partition: 2}: ErrUnknownTopic, {Topic: "missing"}: ErrUnknownTopic, {Topic: "hidden"}: ErrDenied,
	} {
		if _, err := m.Leader(tp); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", tp, err, want)
		}
	}
}

// TestLeadersAreKept: the metadata is read again only after a failure. Attempts alongside others never fail because of that.
func TestLeadersAreKept(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		var reads int
		var outage error
		leaders := NewLeaders(func(context.Context) (Metadata, error) {
			reads++
			return Metadata{Brokers: map[int32]Broker{1: {ID: 1}}}, outage
		})
		try := leaders.Try
		check := func(when string, result error, want int) {
			t.Helper()
			if err := try(t.Context(), func(*View) error { return result }); !errors.Is(err, result) || reads != want {
				t.Errorf("%s: got %v and %d reads, want %d", when, err, reads, want)
			}
		}
		check("at first", nil, 1)
		check("after a success", ErrNoLeader, 1)
		check("after a failure", nil, 2)
		leaders.Forget()
		check("after Forget", nil, 3)

		try = leaders.TryAlongside
		check("a failure soon after a read", ErrNoLeader, 3)
		time.Sleep(time.Second)
		outage = ErrThrottled
		check("a later failure", ErrNoLeader, 4)
		check("after a read has failed", nil, 4)
	})
}

// TestRetry: when the time is up, the error is still that of the cluster.
func TestRetry(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		for _, c := range []struct {
			results []error
			gaveUp  bool
			want    error
		}{
			{[]error{ErrNoLeader, nil}, false, nil},
			{[]error{ErrNoLeader, ErrDenied}, false, ErrDenied},
			{[]error{ErrNoLeader}, true, ErrNoLeader},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			pauses := Backoff{First: time.Millisecond, Most: time.Second}
			gaveUp, err := pauses.Retry(ctx, func() error {
				if len(c.results) == 0 {
					<-ctx.Done()
					return ctx.Err()
				}
				result := c.results[0]
				c.results = c.results[1:]
				return result
			})
			cancel()
			if gaveUp != c.gaveUp || !errors.Is(err, c.want) {
				t.Errorf("got %t, %v, want %t, %v", gaveUp, err, c.gaveUp, c.want)
			}
		}
	})
}
