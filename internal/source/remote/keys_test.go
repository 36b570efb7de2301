package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/keys"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
)

// keyCluster has compacted topics whose partitions are logs of their own. All topics have the same logs. Its tests run on the
// clock of synctest, so their sleeps take no time.
type keyCluster struct {
	*fakeCluster
	t    *testing.T
	logs []*fakeCluster
	// shown is how many partitions the topics have now.
	shown atomic.Int32
	s     *Store
	now   int64
}

func newKeyCluster(t *testing.T, partitions int, opts source.Options) *keyCluster {
	c := &keyCluster{fakeCluster: newFakeCluster(), t: t}
	c.config["cleanup.policy"] = "compact"
	for range partitions {
		log := newFakeCluster()
		log.topicID = c.topicID
		log.roundTrip = roundTrip
		c.logs = append(c.logs, log)
	}
	c.roundTrip = roundTrip
	c.shown.Store(int32(partitions))
	opts.Timeout = time.Minute
	opts.CacheDir = t.TempDir()
	opts.CacheBytes = 64 << 20
	var err error
	if c.s, err = Open(t.Context(), c, opts); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.s.Close()
		time.Sleep(time.Minute) // for what runs in the background
	})
	return c
}

func (c *keyCluster) MetadataOf(ctx context.Context, b cluster.Broker, names []string) (cluster.Metadata, error) {
	m, err := wideCluster{c.fakeCluster, int(c.shown.Load())}.MetadataOf(ctx, b, names)
	if err == nil {
		m.Topics["other"] = m.Topics["t"]
	}
	return m, err
}

func (c *keyCluster) Ends(
	ctx context.Context, b cluster.Broker, all []cluster.Replica, at int64,
) (map[naming.TopicPartition]cluster.End, error) {
	c.travel(ctx, 0)
	ends := map[naming.TopicPartition]cluster.End{}
	for _, r := range all {
		one, _ := c.logs[r.Number].Ends(ctx, b, []cluster.Replica{r}, at) // it has the error
		ends[naming.TopicPartition{Topic: r.Topic, Partition: r.Number}] = one[naming.TopicPartition{Topic: "t"}]
	}
	return ends, nil
}

func (c *keyCluster) Fetch(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, wait time.Duration) (cluster.Fetched, error) {
	log := c.logs[r.Number]
	f, err := log.Fetch(ctx, r, offset, maxBytes, wait)
	if err != nil || !r.Committed {
		return f, cmp.Or(err, ctx.Err())
	}
	log.change(func() { f.End -= log.unstable })
	size := 0
	for h, b := range batch.All(f.Batches) {
		if h.BaseOffset < f.End {
			size += len(b)
		}
	}
	f.Batches = f.Batches[:size]
	return f, ctx.Err()
}

func (c *keyCluster) ListOffset(ctx context.Context, r cluster.Replica, at int64) (offset, timestamp int64, err error) {
	return c.logs[r.Number].ListOffset(ctx, r, at)
}

func (c *keyCluster) EpochEnd(ctx context.Context, r cluster.Replica, epoch int32) (cluster.EpochEnd, error) {
	return c.logs[r.Number].EpochEnd(ctx, r, epoch)
}

// put appends a batch with records such as "key=value", or "key" for a tombstone. A producer above 0 writes in a transaction.
func (c *keyCluster) put(partition int, producer int64, records ...string) {
	var opts batch.BuilderOptions
	if producer > 0 {
		opts = batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: producer}}
	}
	c.now++
	c.store(partition, testbatch.New(c.t, opts, func(b *batch.Builder) {
		for _, r := range records {
			key, value, _ := bytes.Cut([]byte(r), []byte("="))
			b.Append(c.now, key, value, nil)
		}
	}))
}

// store appends a batch. It waits for an open transaction if others do.
func (c *keyCluster) store(partition int, b []byte) {
	log := c.logs[partition]
	log.change(func() {
		before := log.end()
		log.store(b)
		if log.unstable > 0 || header(b).Attributes.Transactional() {
			log.unstable += log.end() - before
		}
	})
}

// fill gives each partition some keys with its number, in batches of 1,000.
func (c *keyCluster) fill(batches, valueBytes int) {
	value := strings.Repeat("v", valueBytes)
	for p := range c.logs {
		for b := range batches {
			records := make([]string, 1000)
			for i := range records {
				records[i] = fmt.Sprint(p, "/", b*1000+i, "=", value)
			}
			c.put(p, 0, records...)
		}
	}
}

func (c *keyCluster) topic(name string) *Topic { return c.s.catalog.topic(name) }

func (c *keyCluster) find(key string) (string, error) {
	_, r, err := c.topic("t").FindKey(c.t.Context(), []byte(key))
	if err != nil {
		return "", err
	}
	value, err := r.ReadPart(c.t.Context(), record.PartValue)
	return string(value), err
}

// check compares the list and the values with some records such as "key=value", and checks that each plain "key" has none.
func (c *keyCluster) check(records ...string) {
	c.t.Helper()
	var want []string
	for _, r := range records {
		key, value, exists := strings.Cut(r, "=")
		if got, err := c.find(key); got != value || exists && err != nil || !exists && !errors.Is(err, layout.ErrNoRecord) {
			c.t.Errorf("got %q, %v, want %s", got, err, r)
		}
		if exists {
			want = append(want, key)
		}
	}
	if got := c.list(); !slices.Equal(got, want) {
		c.t.Errorf("listed %q, want %q", got, want)
	}
}

func (c *keyCluster) list() (names []string) {
	c.t.Helper()
	l, err := c.topic("t").Keys(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	defer l.Close()
	for {
		more, err := l.Next(c.t.Context())
		if err != nil {
			c.t.Fatal(err)
		}
		if !more {
			slices.Sort(names)
			return names
		}
		names = append(names, string(l.Key()))
	}
}

// TestRoundTripsOfKeys checks that a later lookup fetches only what is new. The mount takes a third round trip to find the topic.
func TestRoundTripsOfKeys(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		const partitions = 100
		c := newKeyCluster(t, partitions, source.Options{})
		c.fill(1, 1)
		c.put(7, 0, "k=first")
		if st := c.topic("t").KeysStatus(); st != nil || c.s.fetches.Load() > 0 {
			t.Errorf("before a lookup, the status is %+v", st)
		}
		if got := len(c.list()); got != partitions*1000+1 {
			t.Fatalf("%d keys", got)
		}
		for _, step := range []struct {
			name, key, want string
			change          func(partition int)
			trips           int
		}{
			{"no change", "k", "first", func(int) {}, 1},
			{"other keys", "k", "first", func(p int) { c.put(p, 0, "a=b") }, 2},
			{"this key", "k", "99", func(p int) { c.put(p, 0, fmt.Sprint("k=", p)) }, 2},
			{"a new key", "new", "v", func(p int) { c.put(p, 0, "new=v") }, 2},
		} {
			for p := range partitions {
				step.change(p)
			}
			time.Sleep(time.Minute)
			before := c.s.fetchedBytes.Load()
			trips := roundTrips(func() {
				if got, err := c.find(step.key); got != step.want || err != nil {
					t.Errorf("%s: %q, %v", step.name, got, err)
				}
			})
			if bytes := c.s.fetchedBytes.Load() - before; trips > step.trips || bytes > partitions*100 {
				t.Errorf("%s: %d round trips and %d bytes", step.name, trips, bytes)
			}
		}
	})
}

func TestKeysInNewPartitions(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newKeyCluster(t, 1, source.Options{})
		c.put(0, 0, "erased=1", "moved=1", "stays=1")
		c.check("erased=1", "moved=1", "stays=1")
		added := newFakeCluster()
		added.topicID = c.topicID
		c.logs = append(c.logs, added)
		c.put(1, 0, "erased", "moved=2")
		c.shown.Store(2)
		c.check("erased", "moved=2", "stays=1")
		c.logs[0].change(func() { c.logs[0].start = 3 })
		c.check("moved=2", "stays")
	})
}

// TestKeysBehindOpenTransaction checks that a key has the newest value that is acknowledged or committed.
func TestKeysBehindOpenTransaction(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newKeyCluster(t, 1, source.Options{})
		end := func(producer int64, kind batch.ControlType) { c.store(0, testbatch.Ended(t, kind, producer, 0, 0, 1)) }
		c.put(0, 0, "a=plain", "b=plain", "c=plain", "d=plain")
		c.put(0, 1, "a=hangs", "b=hangs", "e=hangs")
		c.put(0, 2, "c=committed", "d=committed")
		c.put(0, 3, "c=aborted", "f=aborted")
		c.put(0, 0, "b=behind", "d")
		c.check("a=plain", "b=behind", "c=plain", "d", "e", "f")
		end(2, batch.ControlCommit)
		end(3, batch.ControlAbort)
		c.put(0, 3, "g=committed")
		end(3, batch.ControlCommit)
		c.check("a=plain", "b=behind", "c=committed", "d", "e", "f", "g=committed")

		end(1, batch.ControlCommit)
		log := c.logs[0]
		log.change(func() {
			log.unstable = 0
			log.aborted = []cluster.Aborted{{ProducerID: 3, FirstOffset: 9}}
		})
		c.check("a=hangs", "b=behind", "c=committed", "d", "e=hangs", "f", "g=committed")
	})
}

func TestKeysOfChangedLog(t *testing.T) {
	for name, change := range map[string]func(*keyCluster){
		"truncated": func(c *keyCluster) {
			c.logs[0].elect(1)
			c.elect(0)
			c.put(0, 0, "x=1", "y=1")
			c.put(0, 0, "x", "y")
		},
		"truncated behind an open transaction": func(c *keyCluster) {
			c.put(0, 0, "gone")
			c.put(0, 1, "open=1")
			c.put(0, 0, "k=lost")
			c.check("k=lost")
			log := c.logs[0]
			log.elect(3)
			c.elect(0)
			log.change(func() { log.unstable = 0 })
		},
		"cleaned with its tombstone": func(c *keyCluster) {
			c.put(0, 0, "gone")
			c.put(0, 0, "x")
			log := c.logs[0]
			log.change(func() { log.log = slices.Delete(log.log, 1, 3) })
			time.Sleep(2 * compactedAge)
		},
	} {
		for _, retention := range []string{"1000", "86400000"} {
			t.Run(name+"/"+retention, func(t *testing.T) {
				fixture.Synctest(t, func(t *testing.T) {
					c := newKeyCluster(t, 1, source.Options{})
					c.config["delete.retention.ms"] = retention
					c.topic("t").AwaitPolicy(t.Context())
					c.put(0, 0, "k=1")
					c.put(0, 0, "gone=1")
					c.check("gone=1", "k=1")
					change(c)
					c.list()
					if st := c.topic("t").KeysStatus(); (retention == "1000" || strings.HasPrefix(name, "truncated")) && st.Keys != 1 {
						t.Errorf("the index wasn't built again: %+v", st)
					}
					c.check("gone", "k=1")
				})
			})
		}
	}
}

func TestKeysOfRecreatedTopic(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newKeyCluster(t, 1, source.Options{})
		c.put(0, 0, "k=1")
		c.check("k=1")
		id := layout.NewUUID()
		c.change(func() { c.topicID = id })
		c.logs[0].change(func() { c.logs[0].topicID, c.logs[0].log = id, nil })
		c.put(0, 0, "other=2")
		if got, err := c.find("k"); !errors.Is(err, layout.ErrDeleted) {
			t.Errorf("the old topic has %q, %v", got, err)
		}
		if _, err := c.s.topic(t.Context(), "t"); err != nil {
			t.Fatal(err)
		}
		c.check("k", "other=2")
	})
}

// TestCanceledFirstLookup checks that nothing is fetched after the caller has gone, and that the next lookup goes on from there.
func TestCanceledFirstLookup(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newKeyCluster(t, 1, source.Options{})
		c.fill(40, 1000)
		c.logs[0].perSecond = 10 << 20
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, _, err := c.topic("t").FindKey(ctx, []byte("0/1")); err == nil {
			t.Fatal("it has found the key")
		}
		time.Sleep(time.Minute)
		if st, bytes := c.topic("t").KeysStatus(), c.s.fetchedBytes.Load(); st.Ready || st.Offsets == 0 || bytes > 30<<20 {
			t.Errorf("%d bytes were fetched, and the status is %+v", bytes, st)
		}
		if _, err := c.find("0/39999"); err != nil || c.topic("t").KeysStatus().Keys != 40_000 {
			t.Errorf("%v, and the status is %+v", err, c.topic("t").KeysStatus())
		}
	})
}

func TestMemoryOfKeys(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		var opts source.Options
		opts.KeyMemory = 80 << 10 // for one index of 1,000 keys
		c := newKeyCluster(t, 1, opts)
		c.fill(1, 1)
		hasIndex := func(topic string) bool { return c.topic(topic).KeysStatus() != nil }
		if _, _, err := c.topic("other").FindKey(t.Context(), []byte("0/1")); err != nil {
			t.Fatal(err)
		}
		if _, err := c.find("0/1"); err != nil || hasIndex("other") {
			t.Errorf("%v, or the older index hasn't made room", err)
		}
		time.Sleep(keysIdleTime - time.Second)
		wasKept := hasIndex("t")
		time.Sleep(2 * time.Second)
		if !wasKept || hasIndex("t") {
			t.Errorf("before the idle time there is an index: %v; and after it: %v", wasKept, hasIndex("t"))
		}

		c.fill(2, 1)
		for i := range 2 {
			before := c.s.fetches.Load()
			_, err := c.find("0/1")
			if !errors.Is(err, keys.ErrTooMany) || !strings.Contains(err.Error(), "cat --latest --key") || hasIndex("t") {
				t.Errorf("too many keys give %v", err)
			}
			if i == 1 && c.s.fetches.Load() > before {
				t.Error("a refused topic was read again")
			}
		}
	})
}
