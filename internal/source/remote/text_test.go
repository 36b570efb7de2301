package remote

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
	"klogfs/logstore/textfile"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// lineSize is the length of a line of fakeCluster.fill.
const lineSize = 100

// file is an open text. If a method fails, the test ends.
type file struct {
	*textfile.Reader
	t *testing.T
}

func openText(t *testing.T, p *Partition, only view.Selection) file {
	r := textfile.OpenText(p.text(format.Values, only))
	t.Cleanup(r.Close)
	return file{r, t}
}

func openAll(t *testing.T, p *Partition) file { return openText(t, p, view.Everything()) }

func (f file) size() int64 {
	f.t.Helper()
	size, err := f.SizeContext(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	return size
}

func (f file) read(pos int64, size int) string {
	f.t.Helper()
	b, err := f.ReadContext(f.t.Context(), pos, size)
	if err != nil {
		f.t.Fatal(err)
	}
	defer b.Release()
	return string(b.B)
}

// rest reads from a position to the end.
func (f file) rest(pos int64) string {
	f.t.Helper()
	var text strings.Builder
	for more := "-"; more != ""; text.WriteString(more) {
		more = f.read(pos+int64(text.Len()), 128<<10)
	}
	return text.String()
}

func checkText(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %d bytes, want %d:\n%.120q\n%.120q", what, len(got), len(want), got, want)
	}
}

// TestRandomReads compares reads at any position with the text, for logs of all shapes and caches of all sizes.
func TestRandomReads(t *testing.T) {
	for round := range 24 {
		random := rand.New(rand.NewPCG(17+fixture.Seed(), uint64(round)))
		c, lines := newFakeCluster(), []string{}
		for range 1 + random.IntN(60) {
			values := make([]string, 1+random.IntN(1<<random.IntN(10)))
			for i := range values {
				values[i] = fmt.Sprint(len(lines), strings.Repeat("x", random.IntN(1<<random.IntN(13))))
				lines = append(lines, values[i]+"\n")
			}
			c.add(batch.BuilderOptions{Codec: batch.Codec(random.IntN(5))}, 1, values...)
		}
		only := view.Everything()
		if c.start = int64(random.IntN(len(lines)/4 + 1)); round%2 == 1 {
			only.From, only.To = int64(random.IntN(len(lines)/2+1)), int64(len(lines)/2+random.IntN(len(lines)))
		}
		want := strings.Join(lines[max(c.start, only.From):min(only.To, int64(len(lines)))], "")
		p := c.open(t, source.Options{CacheBytes: []int64{0, 300 << 10, 1 << 30}[round%3]})
		f := openText(t, p, only)
		size := f.size()
		if size != int64(len(want)) && size <= 2*int64(len(want)) {
			t.Fatalf("round %d: the size is %d for %d bytes", round, size, len(want))
		}
		for range 20 {
			pos, n := random.IntN(len(want)+1), 1+random.IntN(1<<random.IntN(19))
			f, from := openText(t, p, only), int64(pos)
			if size := f.size(); random.IntN(2) == 0 {
				from = size - int64(len(want)-pos)
			}
			checkText(t, fmt.Sprint("round ", round, ", position ", from), f.read(from, n), want[pos:min(pos+n, len(want))])
		}
		checkText(t, fmt.Sprint("round ", round), f.rest(0), want)
		if size := openText(t, p, only).size(); size != int64(len(want)) || p.s.cache.size() > p.s.opts.CacheBytes {
			t.Fatalf("round %d: after reading %d bytes, the size is %d, and that of the cache %d", round, len(want), size, p.s.cache.size())
		}
	}
}

// TestFetchesLittle counts what is fetched from a log of 20 MB. It needs a fake clock, because a slow fetch makes the next ones smaller.
func TestFetchesLittle(t *testing.T) { fixture.Synctest(t, testFetchesLittle) }

func testFetchesLittle(t *testing.T) {
	c := newFakeCluster()
	text := c.fill(1300, 150)
	for name, test := range map[string]struct {
		read           func(*Partition) string
		want           string
		fetches, bytes int64
	}{
		"tail": {func(p *Partition) string {
			f := openAll(t, p)
			return f.rest(f.size() - 1000)
		}, text[len(text)-1000:], 4, 70 << 10},
		"head":  {func(p *Partition) string { return openAll(t, p).read(0, 8192) }, text[:8192], 4, 70 << 10},
		"range": {func(p *Partition) string { return openText(t, p, offsets(90_010, 90_020)).rest(0) }, text[90_010*lineSize : 90_020*lineSize], 1, 17 << 10},
		"record": {func(p *Partition) string {
			r, err := p.Locate(t.Context(), 777)
			if err != nil {
				t.Fatal(err)
			}
			value, _ := r.ReadPart(t.Context(), record.PartValue)
			return string(value)
		}, text[777*lineSize : 778*lineSize-1], 1, 17 << 10},
		"all": {func(p *Partition) string { return openAll(t, p).rest(0) }, text, 20, 22 << 20},
	} {
		p := c.open(t, source.Options{CacheBytes: 1 << 30})
		for range 2 { // the second time, all is cached
			checkText(t, name, test.read(p), test.want)
			if st := p.s.status(); st.Fetches > test.fetches || st.FetchedBytes > test.bytes {
				t.Errorf("%s: %d fetches with %d bytes, want at most %d and %d", name, st.Fetches, st.FetchedBytes, test.fetches, test.bytes)
			}
		}
	}
}

func offsets(from, to int64) view.Selection {
	only := view.Everything()
	only.From, only.To = from, to
	return only
}

// TestLargeRecords reads a batch whose text takes several steps, and a record that does.
func TestLargeRecords(t *testing.T) {
	c := newFakeCluster()
	large := strings.Repeat("0123456789", mostStepText/4)
	want := c.add(batch.BuilderOptions{Codec: batch.CodecLZ4}, 1, slices.Concat([]string{"a", large, "b"}, slices.Repeat([]string{large[:500_000]}, 20))...) + c.fill(1, 1)
	f := openAll(t, c.open(t, source.Options{}))
	checkText(t, "all", f.rest(0), want)
	checkText(t, "within the record", f.read(mostStepText+100_000, 50), want[mostStepText+100_000:][:50])
}

// TestTimeRange checks that a range has all records that are out of order, and that opening it doesn't read the rest of the log.
func TestTimeRange(t *testing.T) {
	c := newFakeCluster()
	want := c.fill(20, 100)[500*lineSize : 700*lineSize]
	c.fill(100, 1000)
	want += c.add(batch.BuilderOptions{}, 550, "late")
	p := c.open(t, source.Options{CacheBytes: 1 << 30})
	only := view.Everything()
	only.Since, only.Before = 500, 700
	f := openText(t, p, only)
	checkText(t, "first line", f.read(0, lineSize), want[:lineSize])
	if fetched := p.s.status().FetchedBytes; fetched > 2<<20 {
		t.Errorf("%d bytes were fetched for the first line", fetched)
	}
	checkText(t, "range", f.rest(0), want)
	c.fill(100, 1000)
	want += c.add(batch.BuilderOptions{}, 650, "later")
	checkText(t, "grown range", openText(t, p, only).rest(0), want)
}

// TestHistoryChanges checks that nothing is read from the cache that the cluster no longer has.
func TestHistoryChanges(t *testing.T) {
	for name, change := range map[string]func(c *fakeCluster, old string) (want string){
		"clean election":   func(c *fakeCluster, old string) string { c.elect(10); return old + c.fill(1, 10) },
		"unclean election": func(c *fakeCluster, old string) string { c.elect(4); return old[:40*lineSize] + c.fill(9, 10) },
		"shorter log":      func(c *fakeCluster, old string) string { c.elect(4); return old[:40*lineSize] },
		"deleted records":  func(c *fakeCluster, old string) string { c.change(func() { c.start = 55 }); return old[55*lineSize:] },
		"compaction": func(c *fakeCluster, old string) string {
			c.change(func() { c.config, c.log = map[string]string{"cleanup.policy": "compact"}, slices.Delete(c.log, 2, 7) })
			timelimit.Sleep(context.Background(), configAge)
			return old[:20*lineSize] + old[70*lineSize:]
		},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			old := c.fill(10, 10)
			p := c.open(t, source.Options{CacheBytes: 1 << 20})
			checkText(t, name, openAll(t, p).rest(0), old)
			want := change(c, old)
			timelimit.Sleep(t.Context(), 5*time.Millisecond)
			if _, err := p.Locate(t.Context(), 50); errors.Is(err, layout.ErrNoRecord) == strings.Contains(want, "0000050\n") {
				t.Errorf("%s: offset 50: %v", name, err)
			}
			f := openAll(t, p)
			checkText(t, name, f.read(0, int(f.size())+1), want)
		})
	}
}

func TestTopicCreatedAgain(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		old := c.fill(1, 10)
		p := c.open(t, source.Options{CacheBytes: 1 << 20})
		checkText(t, "old topic", openAll(t, p).rest(0), old)
		c.change(func() { c.down = true })
		p.s.topics(t.Context()) // so that the cluster counts as unreachable
		c.change(func() { c.down, c.topicID = false, layout.NewUUID() })
		timelimit.Sleep(t.Context(), 5*time.Millisecond)
		if _, err := p.Locate(t.Context(), 5); !errors.Is(err, layout.ErrDeleted) {
			t.Errorf("a cached record of the old topic: %v", err)
		}
		if again, err := p.s.partition(t.Context(), p.tp); err != nil || again.ID() == p.ID() {
			t.Errorf("the new partition is the old one: %v", err)
		}
	})
}

// TestReadersAcrossTruncation checks that open files go on with the records that replace those that they have read.
func TestReadersAcrossTruncation(t *testing.T) {
	for _, batches := range []int{10, 400} { // with an exact size, and without
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			c.fill(batches, 100)
			p := c.open(t, source.Options{CacheBytes: 1 << 30})
			tail := openAll(t, p)
			pos := tail.size()
			tail.rest(pos - 1000)
			follower, err := p.Follow(t.Context(), format.Values)
			if err != nil {
				t.Fatal(err)
			}
			defer follower.Close()
			c.elect(batches - 3)
			want := c.fill(5, 100)
			if size := tail.size(); size < pos+int64(len(want)) {
				t.Errorf("the file has grown by %d bytes, want at least %d", size-pos, len(want))
			}
			checkText(t, "tail -f", tail.rest(pos), want)
			b, _, err := follower.ReadText(t.Context(), 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			checkText(t, "follow", string(b), want)
		})
	}
}

// TestReadAfterOutage checks that a read fails while the cluster is away, and loses nothing.
func TestReadAfterOutage(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		want := c.fill(400, 100)
		f := openAll(t, c.open(t, source.Options{}))
		got := f.read(0, 50)
		c.change(func() { c.down = true })
		begun := time.Now()
		if _, err := f.ReadContext(t.Context(), 50, 1<<20); !errors.Is(err, source.ErrTimeout) || time.Since(begun) != time.Minute {
			t.Errorf("after a simulated %v: %v", time.Since(begun), err)
		}
		c.change(func() { c.down = false })
		checkText(t, "all", got+f.rest(50), want)
	})
}

// TestEndOfBusyLog checks that a reader reaches the end of a log that has grown whenever it asks.
func TestEndOfBusyLog(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		c.fill(3, 1)
		f, pos := openAll(t, c.open(t, source.Options{})), 0
		for reads, more := 0, "-"; more != ""; reads, pos = reads+1, pos+len(more) {
			if c.fill(1, 1); reads > 10 {
				t.Fatal("the text doesn't end")
			}
			more = f.read(int64(pos), 1<<20)
		}
	})
}

func TestAbortedTransactions(t *testing.T) {
	c := newFakeCluster()
	of := func(id int64, control bool) batch.BuilderOptions {
		return batch.BuilderOptions{Producer: &batch.Producer{ID: id}, Transactional: true, Control: control}
	}
	want := c.add(of(1, false), 1, "committed before")
	c.add(of(1, true), 1, "commit")
	c.add(of(1, false), 2, "aborted")
	want += c.add(of(2, false), 3, "other")
	c.add(of(1, false), 3, "aborted, too")
	c.add(of(1, true), 3, "abort")
	want += c.add(of(1, false), 3, "committed after")
	c.add(of(1, true), 3, "commit")
	c.aborted = []cluster.Aborted{{ProducerID: 1, FirstOffset: 2}}
	p := c.open(t, source.Options{Options: logstore.Options{Isolation: txn.ReadCommitted}, CacheBytes: 1 << 20})
	checkText(t, "values", openAll(t, p).rest(0), want)
	latest, err1 := p.Latest(t.Context())
	since, err2 := p.OffsetForTime(t.Context(), 2)
	if err := errors.Join(err1, err2); err != nil || latest != 6 || since != 3 {
		t.Errorf("the last record is %d, and the first since the aborted one %d: %v", latest, since, err)
	}
}

func TestDamagedBatch(t *testing.T) {
	c := newFakeCluster()
	text := c.fill(3, 10)
	c.log[1][100] ^= 1
	f := openAll(t, c.open(t, source.Options{CacheBytes: 1 << 20}))
	checkText(t, "before the damage", f.read(0, 1<<20), text[:10*lineSize])
	if _, err := f.ReadContext(t.Context(), 10*lineSize, 1<<20); !batch.IsCorruption(err) {
		t.Errorf("at the damage: %v", err)
	}
	checkText(t, "after the damage", f.rest(10*lineSize+1), text[20*lineSize+1:])
	p := c.open(t, source.Options{CacheBytes: 1 << 20})
	if _, err := openText(t, p, offsets(10, 20)).ReadContext(t.Context(), 0, 1); !batch.IsCorruption(err) {
		t.Errorf("a range with nothing but damage: %v", err)
	}
	checkText(t, "skipped", openAll(t, c.open(t, source.Options{Options: logstore.Options{SkipCorrupt: true}})).rest(0), text[:10*lineSize]+text[20*lineSize:])
	c.change(func() { c.log[1][100] ^= 1 }) // another replica leads
	if size := openText(t, p, offsets(10, 20)).size(); size != 10*lineSize {
		t.Errorf("without the damage, the size is %d", size)
	}
}

// TestEmptyAnswers checks that an answer without records isn't taken for the end of the log, or for a gap.
func TestEmptyAnswers(t *testing.T) {
	for name, lag := range map[string]int64{"tiered storage": 0, "a new leader": 39_000} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			c.config = nil
			want := c.fill(400, 100)
			f := openAll(t, c.open(t, source.Options{}))
			got := f.read(0, 150_000)
			c.change(func() { c.empty, c.lag = 5, lag })
			checkText(t, name, got+f.read(150_000, len(want)), want)
		})
	}
}

// FuzzExtent checks that any answer to a fetch gives an extent whose pieces have all of its batches.
func FuzzExtent(f *testing.F) {
	c := newFakeCluster()
	c.fill(3, 2)
	f.Add(slices.Concat(c.log...), int64(1))
	f.Fuzz(func(t *testing.T, answer []byte, offset int64) {
		c, _, _ := newExtent(offset, cluster.Fetched{Batches: slices.Clone(answer), Aborted: []cluster.Aborted{{ProducerID: 1}}})
		size := 0
		for _, piece := range c.pieces() {
			for _, b := range batch.All(piece.batches) {
				size += len(b)
			}
		}
		if c.from > offset || c.next < offset || c.size > int64(len(answer)) || size != len(c.batches) {
			t.Errorf("offsets %d to %d, %d bytes of %d, %d in pieces", c.from, c.next, len(c.batches), c.size, size)
		}
	})
}
