package remote

import (
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
)

// TestWindowStaysFull counts round trips by a fake clock. The first batch goes alone, and then five are in flight, also
// across the chunks of a pipeline, and whatever the age of the records.
func TestWindowStaysFull(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newSmallCluster()
		p := c.open(t, source.Options{})
		c.roundTrip = time.Millisecond
		values, _ := longLines("line", 1+12*cluster.MostInFlight)
		var lines []string
		for i, v := range values {
			lines = append(lines, datedLine(v, time.Duration(i)*time.Hour))
		}
		begun := time.Now()
		_, _, err := pipe(t, p, lines, cluster.MostInFlight+1)
		trips := int(time.Since(begun) / c.roundTrip)
		if err != nil || !slices.Equal(c.values(), values) || trips != 1+12 || c.inFlight != cluster.MostInFlight {
			t.Errorf("%v; %d records in %d round trips, with up to %d batches in flight", err, len(c.values()), trips, c.inFlight)
		}
	})
}

// TestRequestLimit checks that no batch of several records is too large for a request, whether it is made of lines or written
// as a batch. A single larger record is sent as it is.
func TestRequestLimit(t *testing.T) {
	c := newFakeCluster()
	c.maxBatch = 2000
	p := c.open(t, source.Options{})
	values, _ := longLines("line", 50)
	values = append(values, strings.Repeat("x", 5000))
	if err := write(t.Context(), p, strings.Join(values, "\n")+"\n"); err != nil {
		t.Fatal(err)
	}
	whole := testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) {
		for _, v := range values {
			b.AppendValue(time.Now().UnixMilli(), []byte(v))
		}
	})
	n, err := p.NewBatchWriter().WriteContext(t.Context(), whole)
	if err != nil || n != len(whole) || !slices.Equal(c.values(), slices.Concat(values, values)) {
		t.Fatalf("%d of %d bytes were taken, %v, and the log has %d records", n, len(whole), err, len(c.values()))
	}
	for _, b := range c.log {
		if len(b) > c.maxBatch && header(b).Count > 1 {
			t.Errorf("a batch has %d bytes", len(b))
		}
	}
}
