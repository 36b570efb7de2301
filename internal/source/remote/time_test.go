package remote

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// searchedCluster answers searches by time as Kafka does. Its logs have the timestamps 0, 10, … 990 at the same offsets.
type searchedCluster struct {
	wideCluster
	// emptiedAt is the time of a first segment that the cleaner has emptied. A search for an earlier time finds nothing.
	emptiedAt int64
	// skipsTier makes it search only its disk, as after a deleted record in the first tiered segment has matched.
	skipsTier bool
	// isOld makes it name no largest timestamp, like a release before 3.0. largestErr is its error for the largest timestamp.
	isOld      bool
	largestErr error
	// afterSearch is called after each search that has found nothing.
	afterSearch func()
	requests    atomic.Int64
}

func newSearchedCluster(partitions int) *searchedCluster {
	c := &searchedCluster{wideCluster: wideCluster{newFakeCluster(), partitions}, emptiedAt: -1, afterSearch: func() {}}
	c.fill(100, 10)
	c.roundTrip = roundTrip
	return c
}

func (c *searchedCluster) ListOffset(ctx context.Context, r cluster.Replica, at int64) (offset, timestamp int64, err error) {
	c.requests.Add(1)
	offset, timestamp, err = c.fakeCluster.ListOffset(ctx, r, at)
	isSearch := at >= 0
	if c.skipsTier && (isSearch || at == cluster.MaxTimestamp) {
		disk := &fakeCluster{start: c.localStart, log: c.log[c.localStart/10:]}
		offset, timestamp, err = disk.ListOffset(ctx, r, at)
	}
	switch {
	case at == cluster.MaxTimestamp && (c.isOld || c.largestErr != nil):
		return -1, -1, c.largestErr
	case isSearch && at <= c.emptiedAt, at != cluster.Latest && r.Committed && c.unstable > 0 && offset >= c.end()-c.unstable:
		offset, timestamp = -1, -1
	}
	if isSearch && offset < 0 {
		c.afterSearch()
	}
	return offset, timestamp, err
}

func (c *searchedCluster) Ends(ctx context.Context, _ cluster.Broker, all []cluster.Replica, at int64) (map[naming.TopicPartition]cluster.End, error) {
	offset, timestamp, err := c.ListOffset(ctx, all[0], at)
	return forEach(all, cluster.End{Offset: offset, Timestamp: timestamp, Err: err}), nil
}

func (c *searchedCluster) open(t *testing.T, isolation txn.Isolation) []*Partition {
	t.Helper()
	opts := source.Options{Timeout: time.Minute}
	opts.CacheDir = t.TempDir()
	opts.Isolation = isolation
	s, err := Open(t.Context(), c, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s.catalog.topic("t").partitions()
}

// checkSearch compares the result of a search. It wants −1 for no record.
func checkSearch(t *testing.T, p *Partition, timestamp, want int64) {
	t.Helper()
	got, err := p.OffsetForTime(t.Context(), timestamp)
	if errors.Is(err, layout.ErrNoRecord) {
		got, err = -1, nil
	}
	if got != want || err != nil {
		t.Errorf("time %d of %s: got %d, %v, want %d", timestamp, p.Name(), got, err, want)
	}
}

// TestOverlookedRecords: a search finds the records that the leader overlooks, in a partition alone and in a survey of several.
func TestOverlookedRecords(t *testing.T) {
	for name, prepare := range map[string]func(*searchedCluster){
		"Kafka 4":               func(*searchedCluster) {},
		"before Kafka 3":        func(c *searchedCluster) { c.isOld = true },
		"no largest timestamp":  func(c *searchedCluster) { c.largestErr = cluster.ErrUnsupported },
		"an old record at last": func(c *searchedCluster) { c.add(batch.BuilderOptions{}, 5, "late") },
		"an old record at last, and no largest timestamp": func(c *searchedCluster) {
			c.isOld = true
			c.add(batch.BuilderOptions{}, 5, "late")
		},
		"new records all the time": func(c *searchedCluster) {
			c.afterSearch = func() { c.add(batch.BuilderOptions{}, 1000+c.end(), "new") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.Synctest(t, func(t *testing.T) {
				for _, isolation := range []txn.Isolation{txn.ReadUncommitted, txn.ReadCommitted} {
					c := newSearchedCluster(3)
					c.emptiedAt = 2000
					prepare(c)
					for _, p := range c.open(t, isolation) {
						checkSearch(t, p, 0, 0)
						checkSearch(t, p, 495, 500)
						checkSearch(t, p, 990, 990)
						checkSearch(t, p, 5000, -1)
					}
				}
			})
		})
	}
}

// TestSkippedTier: a search finds the tiered records that the leader passes over, whatever its disk has. If the last tiered batch
// is too old, it fetches only that one.
func TestSkippedTier(t *testing.T) {
	for name, shape := range map[string]struct {
		// local has the timestamps of the records on the disk, and wantLocal is the result for a time after the tier.
		local     []int64
		wantLocal int64
		isDenied  bool
	}{
		"a new record on the disk":  {local: []int64{2000}, wantLocal: 1000},
		"an old record on the disk": {local: []int64{5}, wantLocal: -1},
		"unknown settings":          {local: []int64{2000}, wantLocal: 1000, isDenied: true},
		"an empty disk":             {wantLocal: -1},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.Synctest(t, func(t *testing.T) {
				c := newSearchedCluster(1)
				c.start, c.localStart = 1, c.end()
				c.skipsTier = true
				c.config["remote.storage.enable"] = "true"
				if shape.isDenied {
					c.config = nil
				}
				for _, timestamp := range shape.local {
					c.add(batch.BuilderOptions{}, timestamp, "local")
				}
				p := c.open(t, txn.ReadUncommitted)[0]
				checkSearch(t, p, 1500, shape.wantLocal)
				if fetches := p.s.fetches.Load(); fetches > 1 && len(shape.local) > 0 {
					t.Errorf("%d fetches for a time after the tier", fetches)
				}
				checkSearch(t, p, 495, 500)
				checkSearch(t, p, 0, 1)
			})
		})
	}
}

// TestOverlookedAfterSurvey: a record that comes after a survey is found, too.
func TestOverlookedAfterSurvey(t *testing.T) {
	for name, notice := range map[string]func(*testing.T, *Partition){
		"its end is known": func(t *testing.T, p *Partition) {
			if _, _, err := p.Bounds(t.Context()); err != nil {
				t.Fatal(err)
			}
		},
		"a second later": func(*testing.T, *Partition) { <-time.After(time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			fixture.Synctest(t, func(t *testing.T) {
				c := newSearchedCluster(2)
				c.emptiedAt = 2000
				parts := c.open(t, txn.ReadUncommitted)
				for _, p := range parts {
					checkSearch(t, p, 1500, -1)
				}
				c.add(batch.BuilderOptions{}, 1600, "new")
				notice(t, parts[0])
				checkSearch(t, parts[0], 1500, 1000)
			})
		})
	}
}

// TestSearchDownloadsNoLog: if the leader is right to find nothing, at most the newest batch is fetched.
func TestSearchDownloadsNoLog(t *testing.T) {
	for name, c := range map[string]struct {
		prepare       func(*searchedCluster)
		want, fetches int64
	}{
		"no new record":  {func(*searchedCluster) {}, -1, 0},
		"an empty log":   {func(c *searchedCluster) { c.start = c.end() }, -1, 0},
		"before Kafka 3": {func(c *searchedCluster) { c.isOld = true }, -1, 2},
		"a record just now": {func(c *searchedCluster) {
			c.afterSearch = func() { c.add(batch.BuilderOptions{}, 2000, "new") }
		}, 1000, 0},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.Synctest(t, func(t *testing.T) {
				cluster := newSearchedCluster(1)
				c.prepare(cluster)
				p := cluster.open(t, txn.ReadUncommitted)[0]
				checkSearch(t, p, 1500, c.want)
				if got := p.s.fetches.Load(); got > c.fetches {
					t.Errorf("%d fetches, want at most %d", got, c.fetches)
				}
			})
		})
	}
}

// TestSearchInOpenTransaction: a reader of committed records doesn't take the leader's −1 for an oversight.
func TestSearchInOpenTransaction(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newSearchedCluster(1)
		c.unstable = 10
		p := c.open(t, txn.ReadCommitted)[0]
		got, err := p.offsetSince(t.Context(), 985)
		if fetches := p.s.fetches.Load(); got != 990 || err != nil || fetches > 0 {
			t.Errorf("got %d, %v after %d fetches, want 990 without any", got, err, fetches)
		}
	})
}

// TestSearchFailsWithoutLargestTimestamp: an answer that can't be confirmed is an error.
func TestSearchFailsWithoutLargestTimestamp(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newSearchedCluster(2)
		c.largestErr = kerr.KafkaStorageError
		for _, p := range c.open(t, txn.ReadUncommitted) {
			if _, err := p.OffsetForTime(t.Context(), 1500); err == nil || errors.Is(err, layout.ErrNoRecord) {
				t.Errorf("%s: got %v, want the leader's error", p.Name(), err)
			}
		}
	})
}

// TestSearchOfWideTopic: confirming that no partition has a new record takes a few requests in all. Before Kafka 3.0, it also
// takes another search and two fetches for each.
func TestSearchOfWideTopic(t *testing.T) {
	const partitions, few = 64, 12
	for name, shape := range map[string]struct {
		atOnce            int
		isOld             bool
		searches, fetches int64
	}{
		"one by one":     {atOnce: 1, searches: partitions},
		"together":       {atOnce: 16, searches: partitions},
		"before Kafka 3": {atOnce: 16, isOld: true, searches: 2 * partitions, fetches: 2 * partitions},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.Synctest(t, func(t *testing.T) {
				c := newSearchedCluster(partitions)
				c.isOld = shape.isOld
				parts := c.open(t, txn.ReadUncommitted)
				var g errgroup.Group
				g.SetLimit(shape.atOnce)
				for _, p := range parts {
					g.Go(func() error {
						checkSearch(t, p, 1500, -1)
						return nil
					})
				}
				_ = g.Wait() // checkSearch has reported the errors
				if requests, fetches := c.requests.Load(), parts[0].s.fetches.Load(); requests > shape.searches+few || fetches != shape.fetches {
					t.Errorf("%d requests and %d fetches for %d partitions", requests, fetches, partitions)
				}
			})
		})
	}
}
