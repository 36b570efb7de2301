package remote

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/produce"
)

// TestRequestAfterSearch lets a leader append a request after the log was searched, and forget it before it is repeated. The
// write must fail, also if the answer for the repetition is lost, and also for a user who may not read.
func TestRequestAfterSearch(t *testing.T) {
	for name, test := range map[string]struct{ answer, fetchErr, want error }{
		"answered":         {want: errTwice},
		"not answered":     {answer: kerr.NetworkException, want: errTwice},
		"no right to read": {fetchErr: cluster.ErrDenied, want: produce.ErrUnconfirmed},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			c.fetchErr = test.fetchErr
			c.after = once(test.answer, func([]byte) {})
			c.before = once(kerr.NetworkException, func([]byte) {
				c.change(func() {
					c.before = once(nil, func(b []byte) { c.change(func() { c.store(b) }) })
				})
			})
			err := writeDated(t.Context(), c.open(t, source.Options{}), "a", 2*day)
			if !errors.Is(err, test.want) || !errors.Is(err, produce.ErrUnconfirmed) {
				t.Errorf("%s: %v, and the log has %q", name, err, c.values())
			}
		})
	}
}

// TestShortExpiration loses the answer for the first batch of new records, which the leader forgets after a while. The write
// must fail if the log has the batch twice, and only then.
func TestShortExpiration(t *testing.T) {
	for name, test := range map[string]struct {
		outage, expiration time.Duration
		want               error
	}{
		"remembered":         {time.Second, day, nil},
		"forgotten at once":  {time.Second, time.Second, errTwice},
		"forgotten, but old": {2 * time.Minute, time.Minute, nil},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			c.add(batch.BuilderOptions{}, 1, "earlier")
			c.elect(1)
			c.after = once(kerr.NetworkException, func([]byte) {
				c.add(batch.BuilderOptions{}, time.Now().UnixMilli(), "other")
				c.change(func() { c.down = true })
				time.AfterFunc(test.outage, func() {
					c.forget(test.expiration)
					c.change(func() { c.down = false })
				})
			})
			err := writeDated(t.Context(), c.open(t, source.Options{Timeout: time.Hour}), "a", 0)
			isOnce := slices.Equal(c.values(), []string{"earlier", "a", "other"})
			if !errors.Is(err, test.want) || isOnce != (err == nil) {
				t.Errorf("%s: %v, and the log has %q", name, err, c.values())
			}
		})
	}
}

// TestFailoverInBusyTopic checks that a write of new records goes on if others have written more than can be read soon.
func TestFailoverInBusyTopic(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		p := c.open(t, source.Options{})
		c.roundTrip = time.Millisecond
		c.perSecond = 1000
		c.before = once(kerr.NetworkException, func([]byte) {
			for range 3 {
				c.add(batch.BuilderOptions{}, time.Now().UnixMilli(), string(make([]byte, searchBytes)))
			}
		})
		err := writeDated(t.Context(), p, "a", 0)
		if err != nil || len(c.values()) != 4 {
			t.Errorf("%v, and the log has %d records", err, len(c.values()))
		}
	})
}
