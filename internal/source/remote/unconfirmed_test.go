package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

const day = 24 * time.Hour

// datedLine returns a line of JSON with a value and a record of some age.
func datedLine(value string, age time.Duration) string {
	return fmt.Sprintf("{\"value\":%q,\"timestamp\":%d}\n", value, time.Now().Add(-age).UnixMilli())
}

func writeDated(ctx context.Context, p *Partition, value string, age time.Duration) error {
	p.Prepare(ctx)
	_, err := produce.NewLineWriter(p, format.JSONL).WriteContext(ctx, []byte(datedLine(value, age)))
	return err
}

// once returns a fault that calls f, and gives the first batch an error.
func once(err error, f func(b []byte)) func([]byte) error {
	done := false
	return func(b []byte) error {
		if done {
			return nil
		}
		done = true
		f(b)
		return err
	}
}

// TestLostAnswer loses the answer for a batch, after which the leader forgets all producers that it may. The batch must be in
// the log once. The write fails only if the batch is old and the log can't be searched. New records need no search.
func TestLostAnswer(t *testing.T) {
	for name, test := range map[string]struct {
		age, expiration time.Duration
		fetchErr, want  error
		searches        bool
	}{
		"new":                          {0, day, cluster.ErrDenied, nil, false},
		"old":                          {2 * day, day, nil, nil, true},
		"old, and no right to read":    {2 * day, day, cluster.ErrDenied, produce.ErrUnconfirmed, true},
		"old, and deleted":             {2 * day, day, cluster.ErrOutOfRange, produce.ErrUnconfirmed, true},
		"an hour, no right to read":    {time.Hour, day, cluster.ErrDenied, nil, true},
		"an hour, a short expiration":  {time.Hour, time.Minute, nil, nil, true},
		"a day by the clock of others": {day - time.Minute, day - time.Hour, cluster.ErrDenied, produce.ErrUnconfirmed, true},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			c.fetchErr = test.fetchErr
			c.after = once(kerr.NetworkException, func([]byte) { c.forget(test.expiration) })
			err := writeDated(t.Context(), c.open(t, source.Options{}), "a", test.age)
			if !errors.Is(err, test.want) || !slices.Equal(c.values(), []string{"a"}) || c.searches > 0 != test.searches {
				t.Errorf("%s: %v, and the log has %q after %d searches", name, err, c.values(), c.searches)
			}
		})
	}
}

// TestLostRequest checks that an old batch is sent again if the log lacks it, also for a user who may not read, and that a
// request which the leader appends late is found.
func TestLostRequest(t *testing.T) {
	for _, late := range []bool{false, true} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			c.after = func([]byte) error {
				c.forget(day)
				return nil
			}
			c.before = once(kerr.NetworkException, func(b []byte) {
				b = slices.Clone(b)
				if late {
					time.AfterFunc(lateRequest/2, func() { c.change(func() { c.store(b) }) })
				} else {
					c.change(func() { c.fetchErr = cluster.ErrDenied })
				}
			})
			err := writeDated(t.Context(), c.open(t, source.Options{}), "a", 2*day)
			timelimit.Sleep(t.Context(), time.Minute)
			if err != nil || !slices.Equal(c.values(), []string{"a"}) {
				t.Errorf("late is %t: %v, and the log has %q", late, err, c.values())
			}
		})
	}
}

// TestBatchAboveHighWatermark checks that a batch isn't taken for missing while the other replicas lack it.
func TestBatchAboveHighWatermark(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		c.empty = 20
		c.lag = 1
		c.after = once(kerr.RequestTimedOut, func([]byte) { c.forget(day) })
		err := writeDated(t.Context(), c.open(t, source.Options{}), "a", 2*day)
		if err != nil || !slices.Equal(c.values(), []string{"a"}) {
			t.Errorf("%v, and the log has %q", err, c.values())
		}
	})
}

// TestUnknownProducerIsNoProof lets a leader store a new batch, lose the answer, and then refuse the batch's number.
func TestUnknownProducerIsNoProof(t *testing.T) {
	for fetchErr, want := range map[error]error{nil: nil, cluster.ErrDenied: produce.ErrUnconfirmed} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			p := c.open(t, source.Options{})
			first := write(t.Context(), p, "a\n")
			c.change(func() {
				c.fetchErr = fetchErr
				c.after = once(kerr.NetworkException, func([]byte) {
					c.change(func() { c.before = once(cluster.ErrSequence, func([]byte) {}) })
				})
			})
			err := write(t.Context(), p, "b\n")
			if first != nil || !errors.Is(err, want) || !slices.Equal(c.values(), []string{"a", "b"}) {
				t.Errorf("%v, %v, and the log has %q", first, err, c.values())
			}
		})
	}
}

// TestRepeatedAfterDays lets a program repeat an unconfirmed write of new records when the leader has forgotten them.
func TestRepeatedAfterDays(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		w := produce.NewLineWriter(c.open(t, source.Options{Timeout: time.Second}), format.Values)
		_, first := w.Write([]byte("a\n"))
		c.change(func() { c.after = failWith(kerr.NetworkException) })
		_, failed := w.Write([]byte("b\n"))
		c.change(func() { c.after = nil })
		timelimit.Sleep(t.Context(), 2*day)
		c.forget(day)
		_, again := w.Write([]byte("b\n"))
		if errors.Join(first, again) != nil || failed == nil || !slices.Equal(c.values(), []string{"a", "b"}) {
			t.Errorf("%v, %v, %v, and the log has %q", first, failed, again, c.values())
		}
	})
}

// randomFault returns a fault of a leader that forgets producers as soon as it may, changes, and has other writers.
func randomFault(t *testing.T, c *fakeCluster, errs ...error) func([]byte) error {
	fail := failOneIn(t, 8, errs...)
	return func(b []byte) error {
		c.forget(day)
		switch fixture.SharedRand.IntN(30) {
		case 0:
			c.change(func() {
				c.epochs[c.epoch] = c.end()
				c.epoch++
			})
		case 1, 2:
			c.add(batch.BuilderOptions{}, time.Now().UnixMilli(), "other")
		}
		return fail(b)
	}
}

// TestForgetfulLeader sends old and new records through a pipeline, while requests and answers get lost. The log must have the
// start of the input, once and in order, as far as the results say. Only a refusal, or a user who may not read, ends it early.
// If the leader forgets the producer just when a batch is lost, the lines in doubt have a gap, and the write fails.
func TestForgetfulLeader(t *testing.T) {
	failures := 0
	for round := range fixture.Size(120, 1200) {
		fixture.Synctest(t, func(t *testing.T) {
			c, mayFail := newSmallCluster(), round%3 > 0
			refusals := []error{kerr.NetworkException, kerr.NotEnoughReplicas}
			switch round % 3 {
			case 1:
				refusals = append(refusals, cluster.ErrInvalidRecord)
			case 2:
				c.fetchErr = cluster.ErrDenied
			}
			c.before = randomFault(t, c, refusals...)
			c.after = randomFault(t, c, kerr.NetworkException, kerr.NotLeaderForPartition)
			values, _ := longLines("line", 40)
			var lines []string
			for _, v := range values {
				age := time.Duration(0)
				if fixture.SharedRand.IntN(8) < round%7 {
					age = 2 * day
				}
				lines = append(lines, datedLine(v, age))
			}
			stored, reached, err := pipe(t, c.open(t, source.Options{}), lines, 1+round%8)
			got := slices.DeleteFunc(c.values(), func(v string) bool { return v == "other" })
			hasStart := len(got) >= stored && slices.Equal(got[:stored], values[:stored])
			isOrdered := slices.IsSorted(got) && len(slices.Compact(slices.Clone(got))) == len(got)
			isReported := len(got) == 0 || slices.Index(values, got[len(got)-1]) < reached
			hasGap := !slices.Equal(got, values[:min(len(got), len(values))])
			if !hasStart || !isOrdered || !isReported || err != nil && !mayFail && !hasGap {
				t.Fatalf("round %d: %d to %d lines are stored, with the error %v, and the log has %.8q", round, stored, reached, err, got)
			}
			if err != nil {
				failures++
			}
		})
	}
	if failures == 0 {
		t.Error("no round has failed")
	}
}

// pipe stores lines of JSON in chunks, of which two are in flight. It returns how many lines are stored, and may be.
func pipe(t *testing.T, p *Partition, lines []string, perChunk int) (stored, reached int, err error) {
	p.Prepare(t.Context())
	w := produce.NewLineWriter(p, format.JSONL)
	var pipeline produce.Pipeline
	finishLast, before := func() {}, 0
	for chunk := range slices.Chunk(lines, perChunk) {
		text, first := strings.Join(chunk, ""), before
		before += len(chunk)
		e, bad := w.Encode([]byte(text))
		if bad != nil || !pipeline.Send(e) {
			t.Fatalf("the lines aren't sent: %v", bad)
		}
		finishLast()
		finishLast = func() {
			defer e.Release()
			sure, most, failed := e.Store(t.Context())
			if err == nil {
				stored = first + strings.Count(text[:sure], "\n")
				err = failed
			}
			if most > 0 {
				reached = first + strings.Count(text[:most], "\n")
			}
		}
	}
	finishLast()
	return stored, reached, err
}
