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

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// newSmallCluster returns a cluster in whose topic each line of longLines takes a batch.
func newSmallCluster() *fakeCluster {
	c := newFakeCluster()
	c.config["max.message.bytes"] = "400"
	return c
}

func longLines(name string, n int) (lines []string, text string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf("%s %0200d", name, i))
	}
	return lines, strings.Join(lines, "\n") + "\n"
}

// TestBatchesInFlight writes many batches at once while requests and answers get lost, and the writer gives up. The log
// must have the start of each write, once and in order: what was counted, and more only after an error that says so.
func TestBatchesInFlight(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newSmallCluster()
		c.before, c.after = failOneIn(t, 12, kerr.NetworkException, kerr.NotEnoughReplicas, cluster.ErrInvalidRecord), failOneIn(t, 12, kerr.NetworkException, kerr.NotLeaderForPartition)
		p, kinds := c.open(t, source.Options{}), map[string]int{}
		p.Prepare(t.Context())
		for round := range 300 {
			lines, text := longLines(fmt.Sprint(round), 1+round%12)
			before := len(c.log)
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(1+fixture.SharedRand.IntN(120))*time.Millisecond)
			n, err := produce.NewLineWriter(p, format.Values).WriteContext(ctx, []byte(text))
			cancel()
			got, counted := c.values()[before:], strings.Count(text[:n], "\n")
			unconfirmed := errors.Is(err, produce.ErrUnconfirmed)
			if len(got) > len(lines) || !slices.Equal(got, lines[:len(got)]) || len(got) < counted || len(got) > counted && !unconfirmed {
				t.Fatalf("round %d: %d of %d lines were counted, with the error %v, and the log has %q", round, counted, len(lines), err, got)
			}
			kinds[fmt.Sprint(err == nil, unconfirmed)]++
		}
		if len(kinds) != 3 || c.inFlight != cluster.MostInFlight {
			t.Errorf("the results are %v with up to %d batches in flight, want all three kinds and %d", kinds, c.inFlight, cluster.MostInFlight)
		}
	})
}

// TestLeaderWithoutProducer checks that a leader that doesn't know the producer can't store a batch out of order unnoticed.
func TestLeaderWithoutProducer(t *testing.T) {
	for name, test := range map[string]struct {
		pause time.Duration
		// answer is what the writer gets for a batch that is stored.
		answer, want error
	}{
		"after a pause": {time.Minute, nil, nil},
		"at once":       {0, nil, produce.ErrUnconfirmed},
		"lost answers":  {0, kerr.NetworkException, produce.ErrUnconfirmed},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newSmallCluster()
			p := c.open(t, source.Options{})
			if err := write(t.Context(), p, "first\n"); err != nil {
				t.Fatal(err)
			}
			timelimit.Sleep(t.Context(), test.pause)
			c.change(func() {
				clear(c.producers)
				c.after = failWith(test.answer)
				c.before = func([]byte) error {
					c.change(func() { c.before = nil })
					return kerr.NotEnoughReplicas
				}
			})
			lines, text := longLines("line", 3)
			want := lines
			if test.want != nil {
				want = lines[1:]
			}
			if err := write(t.Context(), p, text); !errors.Is(err, test.want) || !slices.Equal(c.values()[1:], want) {
				t.Errorf("%s: %v, and the log has %q", name, err, c.values())
			}
		})
	}
}

// TestWriteBatchesAgain checks what follows a write whose batches were all stored, but not acknowledged.
func TestWriteBatchesAgain(t *testing.T) {
	lines, text := longLines("line", 3)
	other, _ := longLines("else", 1)
	changed := slices.Concat(lines[:2], other)
	for name, test := range map[string]struct{ next, want []string }{
		"the same":          {lines, lines},
		"another last line": {changed, slices.Concat(lines, changed)},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newSmallCluster()
			p := c.open(t, source.Options{})
			if err := write(t.Context(), p, "first\n"); err != nil {
				t.Fatal(err)
			}
			c.change(func() {
				c.after = failWith(fmt.Errorf("%w: %w", cluster.ErrTooFewReplicas, kerr.NotEnoughReplicasAfterAppend))
			})
			if err := write(t.Context(), p, text); !errors.Is(err, produce.ErrUnconfirmed) {
				t.Errorf("%s: the first write: %v", name, err)
			}
			c.change(func() { c.after = nil })
			if err := write(t.Context(), p, strings.Join(test.next, "\n")+"\n"); err != nil || !slices.Equal(c.values()[1:], test.want) {
				t.Errorf("%s: %v, and the log has %q", name, err, c.values())
			}
		})
	}
}
