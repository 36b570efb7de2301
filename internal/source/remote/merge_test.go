package remote

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

// TestRoundTripsOfMerge counts the round trips and the fetches for topics that leave each partition little memory.
func TestRoundTripsOfMerge(t *testing.T) {
	const partitions, memory, mostTrips = 200, 50 << 20, 8
	for name, c := range map[string]struct {
		batches, lines int
		codec          batch.Codec
		// until selects so many batches, unless it is 0.
		until int
		// fetches is the most for each partition.
		fetches int
	}{
		"small batches":          {batches: 60, lines: 40, fetches: 4},
		"compressed batches":     {batches: 60, lines: 40, codec: batch.CodecGzip, fetches: 1},
		"batches beyond a share": {batches: 1, lines: 3000, fetches: 1},
		"few selected records":   {batches: 60, lines: 40, until: 1, fetches: 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("TMPDIR", t.TempDir())
			fixture.Synctest(t, func(t *testing.T) {
				cluster := newFakeCluster()
				opts := search.Options{
					Topics: source.Topics{"t"}, Since: math.MinInt64, Until: math.MaxInt64, Printer: &search.Printer{}, Memory: memory,
					Report: func(err error) { t.Error(err) },
				}
				if c.until > 0 {
					opts.Until = int64(c.until)
				}
				var want strings.Builder
				for i := range int64(c.batches) {
					values := make([]string, c.lines)
					for j := range values {
						values[j] = fmt.Sprintf("%d/%097d", i, j)
					}
					text := cluster.add(batch.BuilderOptions{Codec: c.codec}, i, values...)
					if i < opts.Until {
						want.WriteString(strings.Repeat(text, partitions))
					}
				}
				s := cluster.openWide(t, partitions, 0)[0].s
				var got bytes.Buffer
				trips := roundTrips(func() {
					if _, err := search.New(s, opts, &got).Run(t.Context()); err != nil {
						t.Fatal(err)
					}
				})
				checkText(t, "the lines", got.String(), want.String())
				if fetches := int(s.fetches.Load()); trips > mostTrips || fetches > c.fetches*partitions {
					t.Errorf("%d round trips, and %d fetches for %d partitions", trips, fetches, partitions)
				}
			})
		})
	}
}

// On a slow network, neither a cached extent nor a small answer beside large ones says that it has become fast.
func TestSearchWindowStaysSmall(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		c.fill(1, 2000)
		c.perSecond = 100_000
		p := c.openWide(t, 1, 1<<20)[0]
		w := p.s.searchWindow
		read := func() float64 {
			if _, err := p.readInWindow(t.Context(), 0, 1, source.FillsCache); err != nil {
				t.Fatal(err)
			}
			_, size := w.state()
			return size
		}
		first := read()
		w.note(0, 100, time.Millisecond)
		<-time.After(2 * windowTime)
		if second := read(); first > 200_000 || second != first {
			t.Errorf("the window has %.0f bytes, and then %.0f", first, second)
		}
	})
}
