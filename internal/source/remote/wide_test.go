package remote

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

// wideCluster has a topic whose partitions all have the log of a fakeCluster.
type wideCluster struct {
	*fakeCluster
	partitions int
}

func (c wideCluster) MetadataOf(ctx context.Context, b cluster.Broker, names []string) (cluster.Metadata, error) {
	c.travel(ctx, 0)
	m, err := c.fakeCluster.MetadataOf(ctx, b, names)
	if err != nil {
		return m, err
	}
	t := m.Topics["t"]
	t.Leaders = slices.Repeat(t.Leaders, c.partitions)
	t.Replicas = slices.Repeat(t.Replicas, c.partitions)
	t.InSync = t.Replicas
	m.Topics["t"] = t
	return m, nil
}

func forEach[T any](replicas []cluster.Replica, answer T) map[naming.TopicPartition]T {
	all := map[naming.TopicPartition]T{}
	for _, r := range replicas {
		all[naming.TopicPartition{Topic: r.Topic, Partition: r.Number}] = answer
	}
	return all
}

func (c wideCluster) Ends(ctx context.Context, _ cluster.Broker, all []cluster.Replica, at int64) (map[naming.TopicPartition]cluster.End, error) {
	offset, _, err := c.ListOffset(ctx, all[0], at)
	return forEach(all, cluster.End{Offset: offset, Err: err}), nil
}

func (c wideCluster) LogSizes(ctx context.Context, _ cluster.Broker, only ...cluster.Replica) (map[naming.TopicPartition]int64, error) {
	size, err := c.LogSize(ctx, only[0])
	if err != nil {
		return nil, err
	}
	return forEach(only, size), nil
}

// openWide returns the partitions of a distant cluster.
func (c *fakeCluster) openWide(t *testing.T, partitions int, cacheBytes int64) []*Partition {
	t.Helper()
	c.roundTrip = roundTrip
	opts := source.Options{Timeout: time.Minute, CacheBytes: cacheBytes}
	opts.CacheDir = t.TempDir()
	s, err := Open(t.Context(), wideCluster{c, partitions}, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s.catalog.topic("t").partitions()
}

func TestOneRoundTripForEachPartition(t *testing.T) {
	for name, shape := range map[string]struct {
		batches, deleted int
		hidesSizes       bool
	}{
		"empty":               {},
		"small":               {batches: 20},
		"after retention":     {batches: 20, deleted: 5},
		"large":               {batches: 200},
		"small, sizes denied": {batches: 20, hidesSizes: true},
		"large, sizes denied": {batches: 200, hidesSizes: true},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.Synctest(t, func(t *testing.T) {
				c := newFakeCluster()
				want := c.fill(shape.batches, 150)[shape.deleted*150*lineSize:]
				c.start = int64(shape.deleted * 150)
				if shape.hidesSizes {
					c.config = nil
				}
				for i, p := range c.openWide(t, 8, 1<<30) {
					trips := roundTrips(func() { checkText(t, p.Name(), openAll(t, p).rest(0), want) })
					if i >= 2 && trips != 1 { // the first two show what is needed
						t.Errorf("%s takes %d round trips", p.Name(), trips)
					}
					if shape.batches > 0 {
						want += c.fill(1, 1)
					}
				}
			})
		})
	}
}

func TestOpenSeesChangesAfterSurvey(t *testing.T) {
	for name, change := range map[string]func(c *fakeCluster, old string) string{
		"few records":  func(c *fakeCluster, old string) string { return old + c.fill(1, 1) },
		"many records": func(c *fakeCluster, old string) string { return old + c.fill(300, 100) },
		"deletion": func(c *fakeCluster, old string) string {
			c.change(func() { c.start = 150 })
			return old[150*lineSize:]
		},
		"unclean election": func(c *fakeCluster, old string) string {
			c.elect(1)
			return old[:100*lineSize] + c.fill(5, 100)
		},
		"new leader whose high watermark lags": func(c *fakeCluster, old string) string {
			added := c.fill(1, 100)
			c.elect(4)
			c.change(func() { c.empty, c.lag = 1, 100 })
			return old + added
		},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.Synctest(t, func(t *testing.T) {
				c := newFakeCluster()
				old := c.fill(3, 100)
				parts := c.openWide(t, 4, 1<<30)
				for _, p := range parts[:2] {
					checkText(t, p.Name(), openAll(t, p).rest(0), old)
				}
				want := change(c, old)
				for _, p := range parts {
					checkText(t, p.Name(), openAll(t, p).rest(0), want)
				}
				c.change(func() { c.topicID = layout.NewUUID() })
				if _, err := openAll(t, parts[0]).SizeContext(t.Context()); !errors.Is(err, layout.ErrDeleted) {
					t.Errorf("after the topic was created again: %v", err)
				}
			})
		})
	}
}

func TestLookingFetchesLittle(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		want := c.fill(200, 150)
		parts := c.openWide(t, 16, 1<<30)
		s := parts[0].s
		for _, p := range parts[:8] {
			f := openAll(t, p)
			checkText(t, p.Name(), f.read(f.size()-lineSize, lineSize), want[len(want)-lineSize:])
		}
		if got := s.fetchedBytes.Swap(0); got > 1<<20 {
			t.Errorf("the last lines of 8 partitions have fetched %d bytes", got)
		}
		trips := roundTrips(func() {
			for _, p := range parts[8:] {
				size, ok := s.listedSize(t.Context(), p.Select(format.Values, view.Everything()))
				if !ok || size < 2*int64(len(want)) {
					t.Errorf("%s is listed with %d, %v", p.Name(), size, ok)
				}
			}
		})
		if got := s.fetchedBytes.Load(); trips > 1 || got > 0 {
			t.Errorf("listing 8 partitions takes %d round trips and %d bytes", trips, got)
		}
		checkText(t, "one partition", openAll(t, parts[8]).rest(0), want)
		for _, p := range parts[9:] {
			if p.state().perOffset > 0 {
				t.Errorf("%s was fetched, too", p.Name())
			}
		}
	})
}

// searchWide checks a search of 100 partitions with four batches each. It returns its round trips, and the share of the logs that
// it has fetched.
func searchWide(t *testing.T, memory int64, perSecond time.Duration) (trips int, share float64) {
	const partitions, batches, lines = 100, 4, 600
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		c.perSecond = perSecond
		var want strings.Builder
		for range batches {
			want.WriteString(strings.Repeat(c.fill(1, lines), partitions))
		}
		s := c.openWide(t, partitions, 0)[0].s
		opts := search.Options{
			Topics: source.Topics{"t"}, Since: math.MinInt64, Until: math.MaxInt64, Printer: &search.Printer{}, Memory: memory,
			Report: func(err error) { t.Error(err) },
		}
		var got bytes.Buffer
		trips = roundTrips(func() {
			if _, err := search.New(s, opts, &got).Run(t.Context()); err != nil {
				t.Fatal(err)
			}
		})
		checkText(t, "the lines", got.String(), want.String())
		share = float64(s.fetchedBytes.Load()) / float64(partitions*batches*len(c.log[0]))
	})
	return trips, share
}

// If the memory has room for only one job of each partition, they must still not be fetched one after the other.
func TestSearchFetchesPartitionsTogether(t *testing.T) {
	for _, memory := range []int64{search.DefaultMemory, 16 << 20} {
		if trips, _ := searchWide(t, memory, 0); trips > 16 {
			t.Errorf("%d round trips with %d bytes of memory", trips, memory)
		}
	}
}

func TestSearchOnSlowNetwork(t *testing.T) {
	for _, perSecond := range []time.Duration{100_000, 1_000_000} {
		if _, share := searchWide(t, 16<<20, perSecond); share > 1.2 {
			t.Errorf("at %d bytes per second, the logs were fetched %.1f times", perSecond, share)
		}
	}
}
