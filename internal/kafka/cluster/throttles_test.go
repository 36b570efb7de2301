package cluster

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/internal/kafka/quota"
	"klogfs/internal/kafka/wire"
)

// TestOnQuota: a series of waits is reported when it has become noticeable and when it has ended, not for each answer.
func TestOnQuota(t *testing.T) {
	const begins, short = "consumer_byte_rate at b:1: true after 0s", 10 * time.Millisecond
	for name, test := range map[string]struct {
		waits       int
		wait, pause time.Duration
		want        []string
	}{
		"a few short waits":      {3, short, 0, nil},
		"short waits, far apart": {100, short, time.Minute, nil},
		"short waits that add up": {100, short, 0, []string{
			"consumer_byte_rate at b:1: true after 0.24s", "consumer_byte_rate at b:1: false after 1s",
		}},
		"long waits": {30, time.Minute, time.Second, []string{begins, "consumer_byte_rate at b:1: false after 1800s"}},
		"two periods of long waits": {2, time.Second, time.Minute, []string{
			begins, "consumer_byte_rate at b:1: false after 1s",
			"consumer_byte_rate at b:1: true after 1s", "consumer_byte_rate at b:1: false after 2s",
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var c Client
			var got []string
			c.OnQuota(func(s quota.Status) {
				got = append(got, fmt.Sprintf("%s at %s: %v after %vs", s.Name, s.Broker, s.Applies, s.WaitedSeconds))
			})
			throttle := wire.Throttle{Quota: wire.FetchQuota, Address: "b:1"}
			for range test.waits {
				throttle.Until = time.Now().Add(test.wait)
				throttle.Waited += test.wait
				c.noteThrottle(throttle)
				<-time.After(test.wait + test.pause)
			}
			<-time.After(time.Minute)
			c.OnQuota(nil)
			if !slices.Equal(got, test.want) {
				t.Errorf("%s: got %q, want %q", name, got, test.want)
			}
		})
	}
}

// TestQuotaBeforeOnQuota: a quota that began while the client was connecting is reported, too.
func TestQuotaBeforeOnQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Client
		c.noteThrottle(wire.Throttle{Quota: wire.RequestQuota, Address: "b:1", Until: time.Now().Add(time.Second), Waited: time.Second})
		var got quota.List
		c.OnQuota(func(s quota.Status) { got = append(got, s) })
		want := "a quota slows klogfs down: request_percentage at broker b:1: raise request_percentage for the user, or for client.id klogfs"
		if !slices.Equal(got.Messages(), []string{want}) {
			t.Errorf("got %v, want %s", got, want)
		}
	})
}
