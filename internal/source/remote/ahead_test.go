package remote

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

const roundTrip = 20 * time.Millisecond

// roundTrips returns how many round trips of simulated time a function takes.
func roundTrips(f func()) int {
	begun := time.Now()
	f()
	return int(time.Since(begun) / roundTrip)
}

// fetchAll returns the values of a log as a search fetches them.
func fetchAll(t *testing.T, p *Partition) string {
	t.Helper()
	start, end, err := p.Bounds(t.Context())
	f, text := &fetcher{p: p}, []byte{}
	for offset := start; err == nil && offset < end; {
		header, batches, fetchErr := f.Fetch(t.Context(), offset, 300<<10)
		for _, b := range batch.All(batches.Bytes) {
			var recs batch.Records
			if err = errors.Join(err, new(batch.Decoder).Decode(b, &recs)); err == nil {
				text, err = recs.AppendValues(text, offset)
			}
		}
		batches.Release()
		offset, err = header.Next, errors.Join(err, fetchErr)
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestEmptyRest: thousands of partitions that were read to their end must not each keep the memory of their last fetch.
func TestEmptyRest(t *testing.T) {
	whole := extent{next: 1, lease: newLease(func() {})}
	if first, rest := whole.cut(1); first.lease != whole.lease || rest.lease != nil {
		t.Errorf("the extent has the lease %p, and the empty rest %p; want %p and none", first.lease, rest.lease, whole.lease)
	}
}

var readers = map[string]func(*testing.T, *Partition) string{
	"file":   func(t *testing.T, p *Partition) string { return openAll(t, p).rest(0) },
	"search": fetchAll,
}

// checkNothingHeld checks that readers that have paused hold no memory to work ahead.
func checkNothingHeld(t *testing.T, s *Store, decodeRoom int64) {
	t.Helper()
	timelimit.Sleep(t.Context(), 2*idleTime)
	if fetch, decode := s.fetchRoom.left.Load(), s.decodeRoom.left.Load(); fetch != fetchMemory || decode != decodeRoom {
		t.Errorf("%d bytes are held to fetch, and %d to decode", fetchMemory-fetch, decodeRoom-decode)
	}
}

// TestFetchesInFlight reads 64 MB, for which one fetch after the other would take over 16 round trips. Little may be
// fetched twice.
func TestFetchesInFlight(t *testing.T) {
	for _, name := range fixture.Sample(slices.Sorted(maps.Keys(readers)), len(readers)) {
		read := readers[name]
		for _, lines := range fixture.Sample([]int{150, 9000}, 2) {
			fixture.Synctest(t, func(t *testing.T) {
				c := newFakeCluster()
				var want strings.Builder
				for i := 0; want.Len() < 64e6; i++ {
					want.WriteString(c.fill(1, lines+i%3*lines/100))
				}
				c.roundTrip = roundTrip
				p := c.open(t, source.Options{})
				trips := roundTrips(func() { checkText(t, name, read(t, p), want.String()) })
				if fetched := p.s.status().FetchedBytes; trips > 12 || fetched > int64(want.Len())*125/100 {
					t.Errorf("%s, batches of %d lines: %d round trips, and %d bytes fetched", name, lines, trips, fetched)
				}
			})
		}
	}
}

// TestIrregularLogs reads logs in which no guess holds: sizes and codecs change, and the cleaner has left gaps.
func TestIrregularLogs(t *testing.T) {
	for round := range fixture.Size(2, 4) {
		fixture.Synctest(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(fixture.Seed(), uint64(round)))
			c, texts := newFakeCluster(), []string{}
			for size := 0; size < 16<<20; size += len(texts[len(texts)-1]) {
				values, padding := make([]string, 1+random.IntN(1<<random.IntN(12))), strings.Repeat("x", 1<<random.IntN(11))
				for i := range values {
					values[i] = fmt.Sprint(len(texts), i, random.Uint64(), padding)
				}
				texts = append(texts, c.add(batch.BuilderOptions{Codec: []batch.Codec{batch.CodecNone, batch.CodecLZ4}[random.IntN(2)]}, 1, values...))
			}
			for i := len(texts) - 2; i > 0; i -= 1 + random.IntN(20) {
				c.log, texts = slices.Delete(c.log, i, i+1), slices.Delete(texts, i, i+1)
			}
			c.roundTrip = roundTrip
			p := c.open(t, source.Options{CacheBytes: []int64{0, 4 << 20}[round%2]})
			room := p.s.decodeRoom.left.Load()
			for name, read := range readers {
				checkText(t, fmt.Sprint(name, " of round ", round), read(t, p), strings.Join(texts, ""))
			}
			openAll(t, p).read(0, 4<<20)
			checkNothingHeld(t, p.s, room)
		})
	}
}

// TestSlowNetwork checks that fetches don't take so much from each other that they run out of time.
func TestSlowNetwork(t *testing.T) {
	for _, perSecond := range fixture.Sample([]time.Duration{1e6, 5e6}, 2) {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			want := c.fill(3000, 150)
			c.roundTrip, c.perSecond = 10*roundTrip, perSecond
			p := c.open(t, source.Options{})
			checkText(t, "all", openAll(t, p).rest(0), want)
			if fetched := p.s.status().FetchedBytes; fetched > int64(len(want))*125/100 {
				t.Errorf("at %d bytes per second, %d bytes were fetched for %d", perSecond, fetched, len(want))
			}
		})
	}
}

// TestChangesWhileAhead checks that what was fetched and decoded ahead is not used once the log is known to lack it.
func TestChangesWhileAhead(t *testing.T) {
	const read, lines = 4 << 20, 100
	for name, change := range map[string]func(c *fakeCluster, old string) (want string){
		"unclean election": func(c *fakeCluster, old string) string {
			c.elect(500)
			return old[read:500*lines*lineSize] + c.fill(900, lines)
		},
		"damage": func(_ *fakeCluster, old string) string { return old[read : 1100*lines*lineSize] },
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c := newFakeCluster()
			old := c.fill(1200, lines)
			c.log[1100][100] ^= 1
			p := c.open(t, source.Options{})
			f := openAll(t, p)
			f.read(0, read)
			want := change(c, old)
			if _, _, err := p.Bounds(t.Context()); err != nil {
				t.Fatal(err)
			}
			checkText(t, name, f.read(read, 2*len(old)), want)
		})
	}
}

// TestSelectionAhead reads a range of times that begins and ends within batches.
func TestSelectionAhead(t *testing.T) {
	c, lines := newFakeCluster(), []string{}
	for i := range 600 {
		var b batch.Builder
		b.Begin(nil, batch.BuilderOptions{})
		for j := range 100 {
			lines = append(lines, fmt.Sprintf("%099d\n", 100*i+j))
			b.AppendValue(int64(100*i+j), []byte(strings.TrimSpace(lines[100*i+j])))
		}
		encoded, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		c.store(encoded)
	}
	only := view.Everything()
	only.Since, only.Before = 1050, 55_550
	checkText(t, "range", openText(t, c.open(t, source.Options{}), only).rest(0), strings.Join(lines[1050:55_550], ""))
}

// TestRunMemory checks that a run leaves a batch to the stream if its text is far longer than expected.
func TestRunMemory(t *testing.T) {
	c := newFakeCluster()
	c.fill(1, 10)
	c.add(batch.BuilderOptions{Codec: batch.CodecZstd}, 1, make([]string, 30_000)...)
	p := c.open(t, source.Options{})
	r := &run{extent: extent{next: c.end(), batches: slices.Concat(c.log...)}, bytes: stepText, done: make(chan struct{})}
	r.decode(p.newIndex(p.Formatter(format.JSONL), view.Everything(), 0))
	if r.decoded != len(c.log[0]) || cap(r.text) > 2*stepText {
		t.Errorf("the run has decoded %d bytes into a buffer of %d, want the first %d", r.decoded, cap(r.text), len(c.log[0]))
	}
}

// TestRoundTripsToOpen looks up a view, opens it, asks for its size and reads its start, as head does.
func TestRoundTripsToOpen(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		want := c.fill(1300, 150)
		c.roundTrip = roundTrip
		p := c.open(t, source.Options{CacheBytes: 1 << 30})
		lookUp := func() source.TextReader {
			text := p.Select(format.Values, view.Everything())
			if _, _, err := text.Announce(t.Context()); err != nil {
				t.Fatal(err)
			}
			r := text.Open()
			t.Cleanup(r.Close)
			return r
		}
		for _, most := range []int{3, 1} {
			trips := roundTrips(func() {
				r := lookUp()
				_, sizeErr := r.SizeContext(t.Context())
				got, _, err := r.ReadText(t.Context(), 0, 8192)
				if err = errors.Join(sizeErr, err); err != nil || string(got) != want[:8192] {
					t.Fatalf("%d bytes, %v", len(got), err)
				}
			})
			if trips > most {
				t.Errorf("%d round trips, want at most %d", trips, most)
			}
		}

		r := lookUp()
		timelimit.Sleep(t.Context(), roundTrip) // in which another client deletes records
		c.change(func() { c.start = 150 })
		if got, _, err := r.ReadText(t.Context(), 0, lineSize); err != nil || string(got) != want[150*lineSize:][:lineSize] {
			t.Errorf("after a pause, the file begins with %q, %v", got, err)
		}
	})
}
